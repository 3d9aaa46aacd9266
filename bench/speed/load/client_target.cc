// Executes requests through casbook's Client with its default options, as the manual's examples do.
// IDs and account names are texts, and every transfer has a reference.
#include <algorithm>
#include <charconv>
#include <stdexcept>

#include <poll.h>

#include <casbook/client.h>

#include "base/assert.h"
#include "base/clock.h"
#include "speed/load/target.h"

namespace casbook::load {
namespace {

using client::Transfer;

std::string join(std::string_view head, uint64_t number, std::string_view tail = {}) {
  constexpr size_t kDigitsMax = 20;
  char text[64];
  char* end = std::ranges::copy(head, text).out;
  end = std::to_chars(end, end + kDigitsMax, number).ptr;
  return {text, std::ranges::copy(tail, end).out};
}

std::string name_account(uint32_t number) { return join("account-", number); }

// The ID of a plain payment has 15 bytes, and the others have 20.
std::string make_id(uint64_t order, Kind kind) {
  if (kind == Kind::pay) return join("order-", order);
  if (kind == Kind::hold) return join("order-", order, "-auth");
  return join("order-", order, kind == Kind::refund ? "-back" : "-sale");
}

Transfer begin_transfer(uint64_t order, Kind kind) {
  std::string id = make_id(order, kind);
  if (kind == Kind::hold) return Transfer::hold(std::move(id), "EUR", kHoldTtl);
  if (kind == Kind::capture)
    return Transfer::capture(std::move(id), "EUR", make_id(order, Kind::hold));
  if (kind == Kind::refund)
    return Transfer::refund(std::move(id), "EUR", make_id(order, Kind::capture));
  return Transfer::payment(std::move(id), "EUR");
}

client::AnyRequest make_request(const Request& request) {
  if (request.kind == Kind::balance) return client::ReadAccount{name_account(request.from)};
  if (request.kind == Kind::lookup) return client::FindPayment{make_id(request.order, Kind::pay)};
  if (request.kind == Kind::statement)
    return client::ReadStatement{
        .account = name_account(request.from), .count = kStatementLines, .newest_first = true};
  Transfer transfer = begin_transfer(request.order, request.kind);
  transfer.reference = join("Invoice 2027/", request.order);
  if (request.kind == Kind::refund) return transfer;
  transfer.debit(name_account(request.from), request.cents);
  if (request.kind == Kind::pay) transfer.credit(name_account(request.to), request.cents);
  if (has_fee(request.kind)) {
    transfer.credit(name_account(request.to), request.cents - kFeeCents);
    transfer.credit(name_account(kFeeAccount), kFeeCents);
  }
  return transfer;
}

// Returns the value of a read. A line of a statement counts only if it is about the account.
int64_t extract_value(const Request& request, const client::AnyAnswer& answer) {
  if (request.kind == Kind::balance) return std::get<client::AccountView>(answer).available;
  if (request.kind == Kind::lookup)
    return std::get<client::PaymentView>(answer).postings.at(0).amount;
  const std::string account = name_account(request.from);
  return std::ranges::count_if(
      std::get<client::PaymentPage>(answer).payments,
      [&](const auto& line) { return line.effects.at(0).account == account; });
}

class ClientTarget final : public Target {
 public:
  explicit ClientTarget(std::shared_ptr<client::Client> shared) : client_(std::move(shared)) {}

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    CASBOOK_ASSERT(!requests.empty() && requests.size() == answers.size());
    for (size_t i = 0; i < requests.size(); ++i) {
      const auto outcome = client_->call(make_request(requests[i]));
      if (outcome && is_read(requests[i].kind))
        answers[i] = {Status::done, extract_value(requests[i], *outcome)};
      else
        answers[i] = judge(outcome);
    }
  }

  void submit(const Request& request, uint32_t tag, std::vector<TaggedAnswer>& answers) override {
    CASBOOK_ASSERT(!is_read(request.kind));
    if (const auto outcome = client_->submit(make_request(request), tag))
      answers.push_back({tag, judge(*outcome)});
  }

  void collect(int64_t wait_ns, std::vector<TaggedAnswer>& answers) override {
    // An open loop waits for less than a millisecond, which only the descriptor allows.
    if (wait_ns > 0 && wait_ns < base::kNsPerMs) {
      pollfd watched{client_->descriptor(), POLLIN, 0};
      const timespec wait{0, wait_ns};
      if (ppoll(&watched, 1, &wait, nullptr) <= 0) return;
    }
    for (const client::Completed& one :
         client_->collect(std::chrono::milliseconds(wait_ns / base::kNsPerMs)))
      answers.push_back({static_cast<uint32_t>(one.tag), judge(one.outcome)});
  }

  bool retries_itself() const override { return true; }

 private:
  Answer judge(const client::Resolved<client::AnyAnswer>& outcome) {
    if (outcome)
      return {std::get<client::Paid>(*outcome).replayed ? Status::replayed : Status::done};
    const Error& error = outcome.error();
    if (outcome.must_retry()) return fail(code_name(error.code));
    if (outcome.resolution == client::Resolution::declined &&
        error.code == Code::insufficient_available)
      return {Status::refused};
    throw std::runtime_error(error.message());
  }

  std::shared_ptr<client::Client> client_;
};

}  // namespace

Connector make_client_connector(const std::string& book, const std::string& directory) {
  const auto shared =
      std::make_shared<client::Client>(*client::Client::open(book, {.directory = directory}));
  return [=] { return std::make_unique<ClientTarget>(shared); };
}

}  // namespace casbook::load
