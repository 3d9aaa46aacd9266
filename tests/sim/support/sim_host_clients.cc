#include "sim/support/sim_host_clients.h"

#include <algorithm>

namespace casbook::test {

namespace {

constexpr int64_t kHostClientPauseNs = 120 * kSimMs;
constexpr uint64_t kHostClientPaymentsMax = 1000;  // The book has room for 4000 IDs.
constexpr const char* kHostClientLeases[] = {"safe", "drawer"};

bool is_recorded_answer(const Result<Receipt>& answer) {
  return answer || answer.error().is_recorded();
}

Position position_of_answer(const Result<Receipt>& answer) {
  return answer ? answer->position : Position{answer.error().position};
}

// Returns whether faults of the cluster or the work of other clients can cause this failure.
bool is_expected_failure(Code code) {
  return code == Code::outcome_unknown || code == Code::not_leader ||
         code == Code::level_unavailable || code == Code::backpressure ||
         code == Code::insufficient_available || code == Code::lease_held ||
         code == Code::lease_missing || code == Code::lease_superseded;
}

}  // namespace

struct SimHostClients::Client {
  SimCaller caller;
  uint64_t pipeline_left = 0;  // calls that it sends without waiting for the earlier ones
  Position last_paid{};
  std::optional<Lease> lease{};
  uint64_t lease_operation = 0;
};

SimHostClients::SimHostClients(SimEvents& events, SimTruth& truth, const SimPayers& payers,
                               uint64_t seed)
    : events_(events), truth_(truth), payers_(payers), random_(seed) {
  traffic_.loses_answers = [this] { return random_.one_in(16); };
}

SimHostClients::~SimHostClients() = default;

void SimHostClients::add(SimNode& host) {
  auto& client = clients_[host.id()];
  client.reset(new Client{SimCaller(events_, truth_, host, traffic_)});
  events_.after(some(kHostClientPauseNs), [this, &client] { step(*client); });
}

void SimHostClients::lose_host(uint64_t node) {
  Client& client = *clients_.at(node);
  client.caller.restart();
  client.lease.reset();
}

bool SimHostClients::is_idle() const {
  return std::ranges::all_of(clients_,
                             [](const auto& entry) { return entry.second->caller.is_idle(); });
}

void SimHostClients::expect_service(uint64_t node, int64_t patience_ns) {
  SimCaller& caller = clients_.at(node)->caller;
  if (!caller.attach()) return caller.fail("there is no book though everything is well");
  caller.read(patience_ns, [&caller](const api::ForwardedCall& call) {
    if (const auto position = call.outcome(); !position)
      caller.fail("a read fails though everything is well: " + position.error().message());
  });
}

void SimHostClients::step(Client& client) {
  if (is_finishing_) return;
  const bool may_act = payers_.is_set_up() && client.caller.host().is_powered() &&
                       (client.caller.is_idle() || client.pipeline_left > 0);
  if (const api::Core* const core = may_act ? client.caller.attach() : nullptr) act(client, *core);
  const bool is_urgent = client.pipeline_left > 0 && random_.one_in(2);
  events_.after(some(is_urgent ? kSimMs : kHostClientPauseNs), [this, &client] { step(client); });
}

void SimHostClients::act(Client& client, const api::Core& core) {
  if (client.pipeline_left > 0) {
    --client.pipeline_left;
    return pay(client, core);
  }
  if (client.lease) return random_.one_in(2) ? release(client) : pay(client, core);
  const uint64_t choice = random_.below(4);
  if (choice == 0) return acquire(client);
  if (choice == 1)
    return client.caller.read(draw_patience_ns(), [this](const api::ForwardedCall& call) {
      counts_.reads += static_cast<bool>(call.outcome());
    });
  if (choice == 2) client.pipeline_left = 1 + random_.below(5);
  pay(client, core);
}

// Most calls outlast a failover, and some are given up in every state.
int64_t SimHostClients::draw_patience_ns() {
  return random_.one_in(5) ? some(100 * kSimMs) : kSimSecond + some(kSimSecond);
}

// --- payments ---

void SimHostClients::pay(Client& client, const api::Core& core) {
  const uint64_t from = random_.one_in(2) ? 0 : random_.below(kSimAccounts);
  const uint64_t to = (from + 1 + random_.below(kSimAccounts - 1)) % kSimAccounts;
  const auto payer = core.accounts.find(sim_account_id(from));
  const auto payee = core.accounts.find(sim_account_id(to));
  if (!payer || !payee || sent_.size() >= kHostClientPaymentsMax) return;
  const uint64_t first_id = last_id_ + 1;
  std::vector<Payment> payments;
  for (uint64_t left = random_.one_in(4) ? 3 : 1; left > 0; --left) {
    const auto amount = static_cast<Amount>(1 + random_.below(300));
    Payment& payment = payments.emplace_back(PaymentId{ExternalId::of_number(++last_id_)});
    payment.debit(*payer, amount).credit(*payee, amount);
    sent_.emplace(last_id_, Sent{});
    truth_.announce(payment);
    if (!client.lease) continue;
    payment.guard(*client.lease);
    truth_.expect_guard(last_id_, *client.lease);
  }
  const auto on_done = [this, &client, first_id, count = payments.size()](const auto& call) {
    std::vector<Result<Receipt>> answers(count, Receipt{});
    api::read_payment_answers(call, answers);
    for (size_t i = 0; i < count; ++i) take_payment_answer(client, first_id + i, answers[i]);
  };
  client.caller.submit(api::PayCall{{payments}, random_.one_in(2)}, draw_patience_ns(), on_done);
}

void SimHostClients::take_payment_answer(Client& client, uint64_t id,
                                         const Result<Receipt>& answer) {
  const std::string name = "payment " + std::to_string(id);
  if (!answer && !is_expected_failure(answer.error().code))
    return client.caller.fail(name + ": " + answer.error().message());
  if (!answer && answer.error().code == Code::outcome_unknown) return;
  sent_.at(id).answer = answer;
  if (!is_recorded_answer(answer)) return;
  ++counts_.paid;
  counts_.guarded += answer && client.lease;
  const Position position = position_of_answer(answer);
  if (client.caller.can_check() && !truth_.has(position))
    client.caller.fail(name + " is answered, and is not durable");
  if (position <= std::exchange(client.last_paid, position))
    client.caller.fail(name + " has overtaken a payment that was submitted before it");
}

void SimHostClients::check_answers() {
  for (const auto& [id, sent] : sent_) {
    if (!sent.answer) continue;
    const Result<Receipt>& answer = *sent.answer;
    const auto paid = truth_.paid(id);
    const std::string name = "forwarded payment " + std::to_string(id);
    if (!is_recorded_answer(answer)) {
      if (paid) truth_.fail(name + " is in the history despite " + answer.error().message());
    } else if (!paid || paid->position != position_of_answer(answer) ||
               paid->is_executed != static_cast<bool>(answer)) {
      truth_.fail(name + " is not in the history as it was answered");
    }
  }
}

// --- leases ---

// Without its operation ID, a second run would re-enter a bound lease and be refused a detached
// one.
void SimHostClients::acquire(Client& client) {
  const uint64_t operation = ++last_id_;
  const uint64_t node = client.caller.host().id();
  const bool is_detached = random_.one_in(2);
  const api::AcquireCall call{
      .names = {kHostClientLeases[random_.below(std::size(kHostClientLeases))]},
      .options = {.ttl = std::chrono::milliseconds(200 + random_.below(1500)),
                  .owner_id = is_detached ? 0 : operation,
                  .detached = is_detached,
                  .operation_id = operation},
      .holder = {arena::kHostHolderMark << 48 | node, node}};
  client.caller.submit(
      call, draw_patience_ns(), [this, &client, operation](const api::ForwardedCall& done) {
        take_grant(client, operation, api::first_answer(done.answer<api::AcquireCall::Answer>()));
      });
}

void SimHostClients::take_grant(Client& client, uint64_t operation, const Result<Grant>& grant) {
  const std::string name = "acquisition " + std::to_string(operation);
  if (!grant) {
    const Code code = grant.error().code;
    if (!is_expected_failure(code)) client.caller.fail(name + ": " + grant.error().message());
    if (code != Code::outcome_unknown && client.caller.can_check() && truth_.is_held_by(operation))
      client.caller.fail(name + " holds its lease despite " + grant.error().message());
    return;
  }
  if (grant->count != 1) client.caller.fail(name + " has entered its lease twice");
  if (client.caller.can_check() && !truth_.has(grant->lease.token))
    client.caller.fail(name + " has a token that is not durable");
  truth_.told_token(grant->lease.token);
  client.lease = grant->lease;
  client.lease_operation = operation;
}

void SimHostClients::release(Client& client) {
  const auto on_done = [this, &client](const api::ForwardedCall& call) {
    const auto released = call.answer<Released>();
    if (!released && !is_expected_failure(released.error().code))
      client.caller.fail("a release: " + released.error().message());
    const bool has_run =
        call.outcome() && (released || released.error().code != Code::backpressure);
    if (has_run && client.caller.can_check() && truth_.is_held_by(client.lease_operation))
      client.caller.fail("a lease is held after its release");
    client.lease.reset();
  };
  client.caller.submit(api::ReleaseCall{*client.lease, ++last_id_}, draw_patience_ns(), on_done);
}

SimHostClients::Counts SimHostClients::counts() const {
  Counts counts = counts_;
  counts.resent = traffic_.resent;
  for (const Position position : traffic_.answered) counts.undone += !truth_.has(position);
  return counts;
}

}  // namespace casbook::test
