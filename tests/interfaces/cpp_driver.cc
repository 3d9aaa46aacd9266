// Calls the C++ interface. tests/matrix/drivers.py describes the input and the output.
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include <casbook/c.h>
#include <casbook/casbook.h>

namespace casbook {
namespace {

constexpr Until kUntil{Level::durable, std::chrono::seconds(60)};

std::string read_word() {
  std::string word;
  if (!std::getline(std::cin, word)) std::_Exit(0);
  return word;
}

template <class Number = uint64_t>
Number read_number() {
  return static_cast<Number>(std::stoll(read_word()));
}

void put(const char* name, const auto& value) { std::cout << name << '=' << value << '\t'; }

void put_error(const Error& error) {
  put("\nerror", code_name(error.code));
  put("recorded", error.recorded);
  put("replayed", error.replayed);
  put("position", error.position);
  if (error.posting) put("posting", *error.posting);
  if (error.payment) put("member", *error.payment);
}

// Reads itself from standard input, so that a later error leaves nothing unread.
struct WrittenRequest {
  struct WrittenPosting {
    std::string account = read_word();
    Amount amount = read_number<Amount>();
  };

  PaymentKind kind = read_number<PaymentKind>();
  uint64_t flags = read_number();
  std::string id = read_word();
  std::string related = read_word();
  std::string reference = read_word();
  uint32_t code = read_number<uint32_t>();
  Amount amount = read_number<Amount>();
  Lease guard{read_number(), {read_number()}};
  std::vector<WrittenPosting> postings = std::vector<WrittenPosting>(read_number());
  Position position{read_number()};
};

// A call that fails throws BadResultAccess.
class Driver {
 public:
  explicit Driver(Book book) : book_(std::move(book)), session_(*book_.open_session()) {}

  void run(const std::string& call) {
    if (call == "send") return send();
    const std::string id = read_word();
    if (call == "place") return put("place", book_.lease(id)->lease.place);
    if (call == "funds") return put_funds(id);
    if (call == "statement") return put_statement(id, read_number<int64_t>());
    if (call == "find") return find(id, {read_number()});
    if (call == "lookup") return put_payment(*book_.lookup(*PaymentId::parse(id)));
    if (call == "hold") return put_hold(*book_.hold(*PaymentId::parse(id)));
    if (call == "void") return put_hold(*session_.void_hold(*PaymentId::parse(id), kUntil));
    std::abort();
  }

 private:
  Account find_account(const std::string& id) { return *book_.find_account(*AccountId::parse(id)); }

  PaymentRequest resolve(const WrittenRequest& written) {
    Payment payment(*PaymentId::parse(written.id));
    payment.reference(written.reference).code(written.code);
    if (written.guard.token.value != 0) payment.guard(written.guard);
    for (const auto& [account, amount] : written.postings)
      payment.add(
          {find_account(account), amount < 0 ? Side::debit : Side::credit, std::abs(amount)});
    PaymentTerms terms{.kind = written.kind};
    if (!written.related.empty()) terms.related = *PaymentId::parse(written.related);
    if (written.kind == PaymentKind::hold) terms.ttl = kHoldForever;
    if (written.amount != 0) terms.amount = written.amount;
    if (written.position.value != 0)
      terms.original = *book_.find_payment(terms.related, written.position, kUntil.timeout);
    if (written.flags & CASBOOK_BALANCES_DEBIT) terms.balanced = BalancedSide::debit;
    if (written.flags & CASBOOK_BALANCES_CREDIT) terms.balanced = BalancedSide::credit;
    terms.keeps_hold = (written.flags & CASBOOK_KEEPS_HOLD) != 0;
    terms.closes_account = (written.flags & CASBOOK_CLOSES_ACCOUNT) != 0;
    return {payment, terms};
  }

  void send() {
    const std::vector<WrittenRequest> written(read_number());
    std::vector<PaymentRequest> requests;
    requests.reserve(written.size());
    for (const WrittenRequest& each : written) requests.push_back(resolve(each));
    const std::vector<Receipt> receipts = requests.size() == 1
                                              ? std::vector{*session_.submit(requests[0], kUntil)}
                                              : *session_.submit_linked(requests, kUntil);
    for (const Receipt& receipt : receipts) {
      put("replayed", receipt.replayed);
      put("position", receipt.position.value);
      if (receipt.moved) put("moved", *receipt.moved);
      for (uint32_t i = 0; receipt.balances_known && i < receipt.balance_count; ++i)
        put("available", receipt.available[i]);
      std::cout << '\n';
    }
  }

  void put_account(Account account) {
    put("account", book_.account_info(account)->id.value.text());
  }

  void put_funds(const std::string& account) {
    const Balance balance = *book_.balance(find_account(account));
    put("available", balance.available);
    put("held", balance.held);
  }

  void put_hold(const HoldInfo& hold) {
    put_account(hold.account);
    put("amount", hold.amount);
    put("state", static_cast<int>(hold.state));
    put("captured", hold.captured);
  }

  void put_payment(const PaymentInfo& info) {
    put("id", info.id.value.text());
    put("outcome", info.executed ? "executed" : code_name(info.refusal));
    put("position", info.position.value);
    put("kind", static_cast<int>(info.kind));
    put("related", info.related == PaymentId{} ? "" : info.related.value.text());
    put("reference", info.reference());
    put("code", info.code);
    for (const Posting& posting : std::span(info.postings).first(info.posting_count)) {
      put_account(posting.account);
      put("amount", posting.side == Side::debit ? -posting.amount : posting.amount);
    }
  }

  void find(const std::string& id, Position position) {
    const PaymentInfo info = *book_.find_payment(*PaymentId::parse(id), position, kUntil.timeout);
    put_payment(info);
    if (!info.executed || !info.record_held) return;
    const auto refunded = *book_.refunded(info);
    for (uint32_t i = 0; i < info.posting_count; ++i) put("refunded", refunded[i]);
  }

  void put_statement(const std::string& account, int64_t from_ms) {
    StatementOptions options{.from_ms = from_ms, .count_max = 7, .timeout = kUntil.timeout};
    do {
      const StatementPage page = *book_.statement(find_account(account), options);
      for (const HistoryLine& line : page.lines) {
        put_payment(line.payment);
        put("change", line.change);
        put("held_change", line.held_change);
        put("available", line.available_after);
        put("held", line.held_after.value_or(-1));
        std::cout << '\n';
      }
      options.cursor = page.next;
    } while (options.cursor != Position{});
  }

  Book book_;
  Session session_;
};

}  // namespace
}  // namespace casbook

int main(int argc, char** argv) try {
  if (argc != 3) return 2;
  casbook::Driver driver(*casbook::Book::attach(argv[1], argv[2]));
  for (;;) {
    try {
      driver.run(casbook::read_word());
    } catch (const casbook::BadResultAccess& failure) {
      casbook::put_error(failure.error());
    }
    std::cout << "\nend\n" << std::flush;
  }
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
