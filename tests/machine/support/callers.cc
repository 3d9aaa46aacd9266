#include "machine/support/callers.h"

#include <iostream>

#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

using client::Resolution;
using client::Transfer;

constexpr int kCallerThreads = 5;
constexpr uint64_t kFloodRequests = 100;

Transfer make_payout(const std::string& id, const std::string& payee = "shop") {
  return Transfer::payment(id, "EUR").debit(kSourceAccount, 10).credit(payee, 10);
}

}  // namespace

Callers::Callers(Site& site, Gateways& gateways, AnswerModel& model)
    : gateways_(gateways), model_(model) {
  for (const Host& host : site.hosts()) clients_.push_back(open(host.config().book, &host));
  for (int i = 0; i < 2; ++i) clients_.push_back(open(gateways.make_url_of_addresses()));
  clients_.push_back(open(gateways.make_url_of_name()));
  change(client::OpenLedger{"EUR", 2}, "the ledger");
  change(client::OpenAccount{kSourceAccount, "EUR", {.min = {}}}, kSourceAccount);
  change(client::OpenAccount{"shop", "EUR"}, "shop");
  client::Client& holder = any_client().client;
  const auto lease = must_succeed(holder.call(client::AcquireLease{"job"}), "the lease");
  stale_fence_ = lease.fence();
  must_succeed(holder.call(client::ReleaseLease{lease}), "the release");
  for (int i = 0; i < kCallerThreads; ++i) threads_.emplace_back([this] { run_orders(); });
}

void Callers::set_healthy(bool is_healthy) {
  healthy_since_ns_ = is_healthy ? scheduler().now_ns() + 1 : kNever;
  scheduler().sleep(1);
}

void Callers::close_clients_of(const Host& host) {
  for (NamedClient& each : clients_) {
    if (each.host != &host) continue;
    each.is_closed = true;
    each.client.close();
  }
}

void Callers::flood() {
  const bool is_healthy = was_healthy_since(scheduler().now_ns());
  const client::Timeout timeout = is_healthy ? client::Timeout() : std::chrono::milliseconds(300);
  const std::string prefix = make_id() + "-";
  client::Client& sender = any_client().client;
  std::vector<client::Completed> ended;
  for (uint64_t n = 0; n < kFloodRequests; ++n)
    if (auto answer = sender.submit(make_payout(prefix + std::to_string(n), "unknown"), n, timeout))
      ended.push_back({n, std::move(*answer)});
  if (is_healthy) pay(make_payout(make_id()), 10);
  while (ended.size() < kFloodRequests) {
    auto more = sender.collect(std::chrono::minutes(1));
    require(!more.empty(), "a request of a flood has outlasted its timeout");
    std::ranges::move(more, std::back_inserter(ended));
  }
  for (const auto& [n, answer] : ended) {
    require(!answer, "a missing account was paid");
    require(answer.resolution == Resolution::declined || (!is_healthy && answer.must_retry()),
            "a request of a flood is unresolved: " + answer.error().message());
  }
}

void Callers::check_progress() {
  const auto check = [this](NamedClient& sender) {
    const std::string id = make_id();
    expect_receipt(send(sender, make_payout(id), id), id, 10);
  };
  std::deque<std::thread> threads;
  for (NamedClient& each : clients_)
    if (!each.is_closed) threads.emplace_back(check, std::ref(each));
  for (const std::string& url : {gateways_.make_url_of_addresses(), gateways_.make_url_of_name()})
    threads.emplace_back([check, url] {
      NamedClient fresh = open(url);
      check(fresh);
    });
  for (std::thread& thread : threads) thread.join();
}

void Callers::finish() {
  is_finishing_ = true;
  for (std::thread& thread : threads_) thread.join();
}

Callers::NamedClient Callers::open(const std::string& book, const Host* host) {
  client::ClientOptions options;
  if (host) options.directory = host->shared_memory();
  const std::string name =
      "the client of " + (host ? "node " + std::to_string(host->config().cluster.node) : book);
  return {name, host, must(client::Client::open(book, options), name + " cannot be opened")};
}

// Progress: the clients by URL are never closed.
Callers::NamedClient& Callers::any_client() {
  for (;;)
    if (NamedClient& one = clients_[random_.below(clients_.size())]; !one.is_closed) return one;
}

Callers::Answer Callers::send(NamedClient& sender, const client::AnyRequest& request,
                              const std::string& id) {
  const int64_t begun_ns = scheduler().now_ns();
  client::Timeout timeout;
  if (!was_healthy_since(begun_ns))
    timeout =
        std::chrono::milliseconds(draw_duration_ns(random_.one_in(6) ? 12 : 8) / kMillisecond);
  Answer answer = sender.client.call(request, timeout);
  const std::string told =
      id + " by " + sender.name + ": " + (answer ? "done" : answer.error().message());
  if (is_traced())
    std::cerr << begun_ns / kMillisecond << " to " << scheduler().now_ns() / kMillisecond << " ms, "
              << told << '\n';
  if (answer.resolution != Resolution::unresolved || sender.is_closed) return answer;
  note("unresolved");
  // An earlier attempt may change the account between the read and the commit of this one.
  if (answer.error().code == Code::account_changed) return answer;
  require(answer.error().code != Code::payment_conflict,
          id + " was declined, and an earlier attempt has paid it");
  require(!was_healthy_since(begun_ns), "a healthy book leaves a request unresolved: " + told);
  require(answer.must_retry(), "a passing failure is not marked for a retry: " + told);
  return answer;
}

Callers::Answer Callers::resolve(const client::AnyRequest& request, const std::string& id) {
  constexpr int kSendsMax = 2000;
  const bool keeps_client = random_.one_in(4);
  NamedClient* sender = &any_client();
  for (int sends = 0; sends < kSendsMax; ++sends) {
    Answer answer = send(*sender, request, id);
    if (answer.resolution != Resolution::unresolved) return answer;
    if (!keeps_client || sender->is_closed) sender = &any_client();
    if (random_.one_in(2)) scheduler().sleep(draw_duration_ns(8));
  }
  fail(id + " is never resolved");
}

void Callers::change(const client::AnyRequest& request, const std::string& id) {
  must_succeed(resolve(request, id), id);
}

void Callers::expect_receipt(const Answer& answer, const std::string& id, Amount cost) {
  model_.add_receipt(id, std::get<client::Paid>(must_succeed(answer, id + " was declined")), cost);
}

void Callers::pay(const Transfer& transfer, Amount cost) {
  expect_receipt(resolve(transfer, transfer.id), transfer.id, cost);
}

void Callers::expect_refusal(const client::AnyRequest& request, const std::string& id, Code code) {
  const Answer answer = resolve(request, id);
  require(!answer, id + " was paid in spite of " + code_name(code));
  require(answer.error().code == code, id + " has the wrong refusal: " + answer.error().message());
  model_.add_refusal(id, answer.error());
}

// With another code, the request ends in a conflict if an attempt from before the refusal has paid.
void Callers::maybe_pay_again(Transfer transfer, Amount cost) {
  if (!random_.one_in(3)) return;
  transfer.code = static_cast<uint32_t>(random_.below(2));
  pay(transfer, cost);
  note("paid after a refusal");
}

// The lookup and the second client can both find a commit that is not durable yet.
void Callers::pay_and_replay(const std::string& id) {
  const Answer first = send(any_client(), make_payout(id), id);
  if (first.resolution != Resolution::unresolved) expect_receipt(first, id, 10);
  if (random_.one_in(3)) {
    const Answer found = send(any_client(), client::FindPayment{id}, "the lookup of " + id);
    if (found)
      model_.check_durable(std::get<client::PaymentView>(*found).position, "the lookup of " + id);
    require(!first || found.resolution != Resolution::declined, "a lookup has missed " + id);
  }
  pay(make_payout(id), 10);
}

void Callers::overdraw(const std::string& id) {
  expect_refusal(
      Transfer::payment(id, "EUR").debit("shop", 1 << 30).credit(kSourceAccount, 1 << 30), id,
      Code::insufficient_available);
}

void Callers::pay_missing_account(const std::string& id) {
  const std::string payee = id + "-payee";
  const Transfer payout = make_payout(id, payee);
  if (random_.one_in(4))
    expect_refusal(client::Linked{{make_payout(id + "-fee"), payout}}, id, Code::account_missing);
  else
    expect_refusal(payout, id, Code::account_missing);
  change(client::OpenAccount{payee, "EUR"}, payee);
  maybe_pay_again(payout, 10);
}

void Callers::refund_missing_sale(const std::string& id) {
  const Transfer refund = Transfer::refund(id, "EUR", id + "-sale", 3);
  expect_refusal(refund, id, Code::payment_missing);
  pay(make_payout(refund.related), 10);
  maybe_pay_again(refund, -3);
}

void Callers::capture_small_hold(const std::string& id) {
  const std::string hold = id + "-hold";
  pay(Transfer::hold(hold, "EUR", kHoldForever).debit(kSourceAccount, 5), 5);
  const Transfer capture =
      Transfer::capture(id, "EUR", hold).debit(kSourceAccount, 8).credit("shop", 8);
  expect_refusal(capture, id, Code::hold_exceeded);
  pay(Transfer::change_hold(id + "-raise", "EUR", hold, 9), 4);
  maybe_pay_again(capture, -1);
}

void Callers::pay_with_stale_guard(const std::string& id) {
  expect_refusal(make_payout(id).guard(stale_fence_), id, Code::lease_missing);
  maybe_pay_again(make_payout(id), 10);
}

// If the unfreeze is not resent, the second freeze may find the account still frozen.
void Callers::unfreeze_and_freeze(const std::string& id) {
  const client::ChangeAccount freeze{.account = id, .frozen = Frozen::both};
  const client::ChangeAccount unfreeze{.account = id, .frozen = Frozen::no};
  change(client::OpenAccount{id, "EUR"}, id);
  change(freeze, "the freeze of " + id);
  bool is_unfrozen = true;
  for (int round = 0; round < 4 && is_unfrozen; ++round) {
    is_unfrozen = static_cast<bool>(send(any_client(), unfreeze, "the unfreeze of " + id));
    if (!is_unfrozen) note("unfreeze timed out");
    if (!is_unfrozen && random_.one_in(2)) change(unfreeze, "the unfreeze of " + id);
    change(freeze, "the freeze of " + id);
  }
  model_.add_freeze(id);
}

void Callers::run_orders() {
  constexpr std::array kOrders{&Callers::pay_and_replay,      &Callers::overdraw,
                               &Callers::pay_missing_account, &Callers::refund_missing_sale,
                               &Callers::capture_small_hold,  &Callers::pay_with_stale_guard,
                               &Callers::unfreeze_and_freeze};
  while (!is_finishing_) {
    const auto order = kOrders[random_.below(kOrders.size())];
    (this->*order)(make_id());
    scheduler().sleep(draw_duration_ns(8));
    // Orders without faults show little, so there are fewer of them.
    scheduler().wait([this] { return is_finishing_ || healthy_since_ns_ == kNever; },
                     scheduler().now_ns() + kSecond);
  }
}

}  // namespace casbook::machine
