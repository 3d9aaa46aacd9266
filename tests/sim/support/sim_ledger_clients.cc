#include "sim/support/sim_ledger_clients.h"

#include <algorithm>

#include "api/book_impl.h"
#include "base/clock.h"
#include "support/ledger/ledger_calls.h"

namespace casbook::test {

namespace {

constexpr uint64_t kLeadingClientPauseNs = 30 * kSimMs;
constexpr uint64_t kForwardingClientPauseNs = 100 * kSimMs;
constexpr uint64_t kLedgerClientIdsMax = 1000;  // The other clients need room in the book too.

// Some seeds stress one part of the ledger.
LedgerOptions draw_ledger_options(uint64_t seed) {
  LedgerOptions options{.accounts_max = 56,
                        .hold_ttl_max = std::chrono::seconds(3),
                        .lease_ttl_max = std::chrono::seconds(2)};
  LedgerWeights& weights = options.weights;
  Random random(seed);
  for (uint32_t* const weight :
       {&weights.open_account, &weights.limits, &weights.freeze, &weights.close, &weights.hold,
        &weights.refund, &weights.linked, &weights.lease, &weights.retry})
    if (random.one_in(4)) *weight *= 4;
  return options;
}

// The simulated daemon does not search the history, so the refund of an old payment can fail.
bool is_caused_by_cluster_faults(Code code) {
  return code == Code::outcome_unknown || code == Code::not_leader || code == Code::undone ||
         code == Code::level_unavailable || code == Code::backpressure || code == Code::overrun ||
         code == Code::not_served;
}

}  // namespace

SimLedgerClients::SimLedgerClients(SimEvents& events, SimTruth& truth, SimLedger& ledger,
                                   const SimPayers& payers, uint64_t seed)
    : events_(events),
      truth_(truth),
      ledger_(ledger),
      payers_(payers),
      workload_(seed, draw_ledger_options(seed + 1)),
      random_(seed + 2) {}

void SimLedgerClients::add(SimNode& host) {
  Client& client = clients_.try_emplace(host.id(), events_, host).first->second;
  // A failover seldom falls between a commit and its answer, so lines also break by themselves.
  client.process.traffic().loses_answers = [this] { return random_.one_in(8); };
  step(client);
}

bool SimLedgerClients::is_idle() const {
  return std::ranges::none_of(clients_,
                              [](const auto& entry) { return entry.second.process.is_busy(); });
}

void SimLedgerClients::step(Client& client) {
  if (is_finishing_ || workload_.memory().id_count >= kLedgerClientIdsMax) return;
  SimProcess& process = client.process;
  if (payers_.is_set_up() && !process.is_busy())
    process.start(
        [this, &client](const Book& book, Session& session) { call(client, book, session); });
  const uint64_t pause_ns =
      process.host().is_leading() ? kLeadingClientPauseNs : kForwardingClientPauseNs;
  events_.after(static_cast<int64_t>(random_.below(pause_ns)), [this, &client] { step(client); });
}

void SimLedgerClients::call(Client& client, const Book& book, Session& session) {
  constexpr std::optional<Level> kLevels[] = {std::nullopt,   std::nullopt,  Level::durable,
                                              Level::durable, Level::memory, Level::memory};
  if (random_.one_in(10)) client.level = kLevels[random_.below(std::size(kLevels))];
  // Wall clocks jump by hours. A date that is ten days old is not in the future on any host.
  const int64_t date_ms = events_.now() / kSimMs - int64_t{240} * 3'600'000;
  const LedgerRequestPtr request = workload_.draw(ledger_.state(), date_ms);
  const SimWho who{'l', client.process.host().id()};
  const bool is_forwarded = !client.process.host().is_leading();
  const size_t number = ledger_.begin_call(request, book.durable_position());
  const std::chrono::milliseconds timeout(1 + random_.below(random_.one_in(5) ? 100 : 2000));
  events_.say(who, [&] { return describe_request(*request); });
  const LedgerAnswer answer =
      call_ledger(book, session, *request,
                  {.level = client.level,
                   .timeout = timeout,
                   .originals = random_.one_in(2) ? &ledger_.state() : nullptr,
                   .operation_id = SimLedger::operation_id_of(number)});
  events_.note(who, "has the answer", static_cast<uint64_t>(answer.code), answer.position.lsn());
  events_.say(who, [&] { return describe_answer(answer); });
  if (is_transient_refusal(answer.code) && !is_caused_by_cluster_faults(answer.code))
    truth_.fail(describe_request(*request) + " fails with " + describe_answer(answer));
  workload_.learn(*request, answer);
  bool is_durable = client.level.value_or(Level::durable) == Level::durable;
  if (is_durable && request->concerns_lease() && answer.position != Position{})
    is_durable = static_cast<bool>(book.wait(answer.position, Level::durable, timeout));
  // During a rebuild, an answer can be ahead of the book.
  const Position committed{
      BookAccess::core_of(book)->mapping->forwarding().committed.load_relaxed()};
  ledger_.end_call(
      number, answer,
      is_durable ? std::optional(std::max(book.durable_position(), committed)) : std::nullopt);
  if (is_durable) count(*request, answer, is_forwarded);
}

void SimLedgerClients::count(const LedgerRequest& request, const LedgerAnswer& answer,
                             bool is_forwarded) {
  const std::string route = is_forwarded ? "forwarded " : "local ";
  if (answer.code != Code{}) {
    ++counts_[route + code_name(answer.code)];
  } else if (answer.is_replayed) {
    ++counts_[route + "replay"];
  } else if (request.call != LedgerCall::submit) {
    ++counts_[route + ledger_call_name(request.call)];
  } else {
    const PaymentKind kind = request.transfers[0].terms.kind;
    ++counts_[route + (answer.receipts[0].moved ? "balancing" : payment_kind_name(kind))];
  }
}

}  // namespace casbook::test
