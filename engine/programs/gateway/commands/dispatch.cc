#include "gateway/commands/dispatch.h"

#include "base/clock.h"
#include "gateway/cluster/routing.h"
#include "gateway/keys/steps.h"
#include "gateway/limits/admission.h"
#include "gateway/limits/outage.h"

namespace casbook::gateway {

namespace {

bool only_reads_leases(const Command& command) {
  return command.is(kInStep) && !command.is(kWrites);
}

Result<void> run_command(Call& call, const Command& command) {
  Transaction& transaction = call.client.transaction;
  if (!call.client.user && !command.is(kBeforeLogin))
    return call.refuse_without_login("NOAUTH Authentication required.");
  if (call.client.is_only_subscriber() && !command.is(kWhileSubscribed))
    return redis_error(
        "ERR Can't execute '" + std::string(command.name) +
        "': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT are allowed in this context");
  // CASBOOK.* commands are admitted when they enter the book, after they have parsed TIMEOUT.
  if (call.client.has_rate() && !call.client.is_admitted && !command.name.starts_with("casbook.")) {
    auto admitted = command.is(kInStep) ? admit(call) : admit_without_refusal(call);
    if (!admitted) return admitted;
  }
  call.routing_key = command.first_key(call.words);
  if (transaction.is_open && !command.is(kImmediate)) return queue_command(call, command);
  auto outcome = command.is(kInStep) ? run_step(call, command.run) : command.run(call);
  if (only_reads_leases(command) && call.client.accepts_stale_reads)
    call.needs_confirmation = false;
  // A read may succeed during an outage, unless it has had to wait itself.
  if (outcome && (command.is(kWrites) || call.client.postponed_ms))
    call.client.held_up_since_ms.reset();
  return outcome;
}

bool needs_other_route(const Error& error) {
  return error.code == Code::not_leader || book::is_slot_refusal(error);
}

// Postpones or redirects a request that has failed, or returns the error for its client.
Error handle_failure(Call& call, const Error& failure) {
  if (call.client.has_rate() && !call.client.is_admitted)
    if (auto admitted = admit(call); !admitted) return admitted.error();
  if (call.worker && needs_other_route(failure)) return call.leave_to_loop();
  Error error = wait_out(call, failure);
  if (call.is_postponed) return error;
  if (needs_other_route(error)) error = reroute(call, error);
  return call.client.batch_commits.empty() ? error : interrupted_batch();
}

// Returns whether the request can be run again if its answer turns out to be void. One that still
// needs a confirmation has committed nothing if it is a read, a step or a refusal.
bool is_repeatable(const Call& call, const Command& command, const Result<void>& outcome) {
  if (call.condition.promise)
    return call.condition.is_forwarded && call.client.batch_commits.empty();
  if (!call.file || !call.needs_confirmation || !call.client.can_restart_request()) return false;
  if (call.condition.effect == Effect::pays)
    return !outcome && !call.slot && !outcome.error().recorded;
  return call.condition.effect == Effect::reads || command.is(kInStep);
}

// Returns the condition that the answer must wait for. The end of the log is read after the command
// has run, so it covers everything that the command saw or did.
//
// A confirmed answer is linearized at the command's read of the book. The round begins after that
// read, and proves that no later leader had been elected by then (replication/node/PROTOCOL.md, 8).
Condition condition_of(const Call& call) {
  Condition condition = call.condition;
  if (condition.promise || condition.is_forwarded) return condition;
  if (!call.file) return {};
  if (call.needs_confirmation) condition.round = call.file->reserve_round();
  if (condition.is_immediate()) return {};
  if (condition.lsn == 0) condition.lsn = call.file->last_lsn();
  // A record that this leader wrote during the request proves its leadership once it is durable.
  if (call.lsn_before)
    condition.is_lasting = condition.lsn > *call.lsn_before && call.file->leads();
  // The answer may come from the next file, which these watermarks cannot confirm, so fail it.
  if (call.file->is_replicated() && call.file->core().has_moved()) {
    condition.lsn = UINT64_MAX;
    if (call.needs_confirmation) condition.round = UINT64_MAX;
  }
  return condition;
}

// Reads are left out because most do not wait. So are requests that another host or group
// completes, because their time says little about this host's log.
bool is_wait_measured(const Command& command, const Condition& condition) {
  if (condition.effect == Effect::reads || only_reads_leases(command)) return false;
  return condition.level != Level::memory && !condition.promise && !condition.is_forwarded;
}

void write_refusal(Call& call, const Error& error) {
  call.reply.clear();
  call.reply.refuse(error, call.redirect);
  ++call.counters().errors;
}

}  // namespace

std::optional<Condition> dispatch(Service& service, Client& client, Words words,
                                  const FlatRequest* flat, Reply& reply, Worker* worker) {
  CASBOOK_ASSERT(worker ? worker->file != nullptr : !service.is_in_parallel_phase);
  reply.clear();
  reply.set_protocol(flat ? Protocol::flat : client.protocol);
  client.awaited.reset();
  client.retry_ms.reset();
  client.is_asleep = false;
  Call call{service, client, words, reply, worker, flat};
  const auto command = flat ? resolve_flat(call) : resolve_command(words);
  if (worker && !(command && (*command)->is(kParallel))) return std::nullopt;
  auto outcome = command ? run_command(call, **command) : command.error();
  if (!outcome && !call.is_postponed) outcome = handle_failure(call, outcome.error());
  if (call.is_left_to_loop) return std::nullopt;
  if (call.is_postponed) {
    if (!client.postponed_ms && !client.is_asleep) client.postponed_ms = service.loop.now_ms();
    return std::nullopt;
  }
  if (command && is_repeatable(call, **command, outcome))
    call.condition.repeat = {client.postponed_ms.value_or(service.loop.now_ms()),
                             call.deadline_ms()};
  client.forget_request();
  client.is_asking = command && (*command)->is(kAsks);
  call.counters().requests += !client.is_tagged;  // It was counted when it was detached.
  if (!outcome) write_refusal(call, outcome.error());
  if (Transaction& transaction = client.transaction; transaction.is_open) {
    transaction.is_aborted |= !outcome;
    if (command && (*command)->is(kEndsTransaction)) transaction = {};
  }
  Condition condition = condition_of(call);
  const bool is_answered_here = flat && (!flat->head.is_detached || client.is_tagged || !outcome);
  if (is_answered_here) condition.tag = flat->head.tag;
  if (command && is_wait_measured(**command, condition)) {
    if (client.waits_began_ns == 0) client.waits_began_ns = base::monotonic_ns();
    condition.began_ns = client.waits_began_ns;
  }
  return condition;
}

}  // namespace casbook::gateway
