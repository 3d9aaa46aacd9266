#include "cli/commands/trial_balance.h"

#include <map>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// Like a statement, it counts held money as part of the balance.
struct Turnover {
  std::string account;
  std::string ledger;
  uint32_t scale = 0;
  Sum opening = 0;
  Sum debits = 0;
  Sum credits = 0;
  Sum closing = 0;
};

class TrialBalance {
 public:
  TrialBalance(service::LedgerService& book, const TrialBalanceQuery& query)
      : book_(book), query_(query) {}

  // The balances and the payments are read separately, so each proves the other.
  Result<void> read() {
    constexpr int64_t kEndOfTimeMs = 253'402'300'799'000;
    const auto [from_ms, to_ms] = query_.period;
    // Until then, payments from before the period may still become durable between the two reads.
    constexpr int64_t kSettlingMs = 60'000;
    const bool is_start_settled = from_ms && *from_ms < base::wall_clock_ms() - kSettlingMs;
    auto done = service::check_period(query_.period);
    if (done && is_start_settled) done = read_balances(*from_ms, &Turnover::opening);
    if (done) done = read_balances(to_ms.value_or(kEndOfTimeMs), &Turnover::closing);
    const auto add = [&](const PaymentInfo& payment) {
      if (payment.position.lsn() > closed_.lsn()) return false;
      add_payment(payment);
      return true;
    };
    if (done) done = book_.search_payments({query_.period}, {[] {}, add, {}});
    if (!done) return done;
    for (auto& [index, line] : lines_) {
      const Sum opening = line.closing - line.credits + line.debits;
      if (is_start_settled && line.opening != opening)
        return base::error_of(Code::damaged, "the payments of the account " +
                                                 base::quoted(line.account) +
                                                 " do not lead to its closing balance");
      line.opening = opening;
    }
    return {};
  }

  void print() const {
    Table table({{"kind"},
                 {"account", Align::left, ""},
                 {"ledger"},
                 {"opening", Align::right},
                 {"debits", Align::right},
                 {"credits", Align::right},
                 {"closing", Align::right},
                 {"position", Align::right}},
                query_.as_json, query_.as_csv);
    std::map<std::string, Turnover> totals;
    for (const auto& [index, line] : lines_) {
      if (!query_.only_totals && !table.add(describe("account", line))) return;
      Turnover& total =
          totals.try_emplace(line.ledger, Turnover{"", line.ledger, line.scale}).first->second;
      for (const auto sum :
           {&Turnover::opening, &Turnover::debits, &Turnover::credits, &Turnover::closing})
        total.*sum += line.*sum;
    }
    for (const auto& [ledger, total] : totals) table.add(describe("total", total));
    table.finish();
  }

 private:
  Result<void> read_balances(int64_t before_ms, Sum Turnover::* balance) {
    const auto add = [&](const service::AccountReading& account) {
      const AccountInfo& info = account.info;
      Turnover& line = lines_[info.account.index];
      line.account = info.id.value.text();
      line.ledger = info.ledger;
      line.scale = info.scale;
      line.*balance = Sum{account.balance.available} + account.balance.held;
      closed_ = account.balance.position;
      return true;
    };
    return book_.list_accounts({{{}, before_ms}, query_.takes}, {[] {}, add});
  }

  void add_payment(const PaymentInfo& payment) {
    if (!book::is_transfer(payment.kind)) return;
    const auto postings = book::postings_of(payment);
    for (size_t i = 0; i < postings.size(); ++i) {
      const uint32_t index = postings[i].account.index;
      const auto is_same = [index](const Posting& other) { return other.account.index == index; };
      const auto line = lines_.find(index);
      if (line == lines_.end() || std::ranges::any_of(postings.first(i), is_same)) continue;
      const Sum net = book::net_of(postings, index);
      (net < 0 ? line->second.debits : line->second.credits) += net < 0 ? -net : net;
    }
  }

  Json describe(const char* kind, const Turnover& line) const {
    Json object{{"kind", kind}};
    if (!line.account.empty()) object["account"] = line.account;
    object["ledger"] = line.ledger;
    object["opening"] = format_sum(line.opening, line.scale);
    object["debits"] = format_sum(line.debits, line.scale);
    object["credits"] = format_sum(line.credits, line.scale);
    object["closing"] = format_sum(line.closing, line.scale);
    object["position"] = std::to_string(closed_.value);
    return object;
  }

  service::LedgerService& book_;
  const TrialBalanceQuery& query_;
  std::map<uint32_t, Turnover> lines_;  // by the account's index
  Position closed_;
};

}  // namespace

Result<void> print_trial_balance(service::LedgerService& book, const TrialBalanceQuery& query) {
  if (book.is_sharded())
    return base::bad_argument("--from and --to do not work with a sharded book");
  TrialBalance balance(book, query);
  auto read = balance.read();
  if (read) balance.print();
  return read;
}

}  // namespace casbook::cli
