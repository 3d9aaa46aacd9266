#include "gateway/commands/dispatch.h"

#include "api/live_resize.h"
#include "base/clock.h"
#include "gateway/commands/forwarding.h"
#include "gateway/commands/routing.h"
#include "gateway/commands/steps.h"

namespace casbook::gateway {

namespace {

// A resize quarantines or seals the book and then moves it: requests wait that out. Once it has
// lasted for a time-out they are refused at once, unless the daemon still announces it.
Error handle_shut_book(Call& call, const Error& refusal) {
  call.file = nullptr;  // nothing was done, and nothing of the book is shown
  const BookFile* const file = call.service.file();
  if (file && api::is_being_resized(file->core())) return call.postpone(refusal);
  if (refusal.code != Code::book_moved && refusal.code != Code::quarantined) return refusal;
  const uint64_t now_ms = call.service.loop.now_ms();
  std::optional<uint64_t>& since_ms = call.service.shut_since_ms;
  if (!since_ms) since_ms = now_ms;
  return now_ms < *since_ms + call.wait_policy.timeout.count() ? call.postpone(refusal) : refusal;
}

bool only_reads_leases(const Command& command) {
  return command.is(kInStep) && !command.is(kWrites);
}

Result<void> run_command(Call& call, const Command& command) {
  Transaction& transaction = call.client.transaction;
  if (!call.client.user && !command.is(kBeforeLogin))
    return call.refuse_without_login("NOAUTH Authentication required.");
  if (call.client.is_only_subscriber() && !command.is(kWhileSubscribed))
    return redis_error("ERR Can't execute '" + std::string(command.name) +
                       "': only SUBSCRIBE / UNSUBSCRIBE / PING / QUIT are allowed in this context");
  call.routing_key = command.first_key(call.words);
  if (transaction.is_open && !command.is(kImmediate)) return queue_command(call, command);
  auto outcome = command.is(kInStep) ? run_step(call, command.run) : command.run(call);
  if (only_reads_leases(command) && call.client.accepts_stale_reads)
    call.needs_confirmation = false;
  if (!outcome && api::is_shut(outcome.error())) return handle_shut_book(call, outcome.error());
  if (outcome && command.is(kWrites)) call.service.shut_since_ms.reset();
  return outcome;
}

// Returns what the answer has to wait for. All that a command can have seen or done stands at or
// before the end of the log as read here, after it.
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
  // The answer may be of the next file, of which the watermarks here say nothing: it is lost.
  if (call.file->is_of_group() && call.file->core().has_moved()) {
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
  call.reply.error(error_line(error));
  ++call.service.counters.errors;
}

}  // namespace

std::optional<Condition> dispatch(Service& service, Client& client, Words words, Reply& reply) {
  reply.clear();
  reply.set_protocol(client.protocol);
  client.awaited.reset();
  client.retry_ms.reset();
  Call call{service, client, words, reply};
  const auto command = resolve_command(words);
  auto outcome = command ? run_command(call, **command) : command.error();
  // This host is between two roles or two files, and forwards the request afterwards.
  if (!outcome && outcome.error().code == Code::not_leader && may_forward(call))
    outcome = call.postpone(without_redirect(outcome.error()));
  if (!outcome &&
      (outcome.error().code == Code::not_leader || book::is_slot_refusal(outcome.error())))
    outcome = reroute(call, outcome.error());
  if (call.is_postponed) {
    if (!client.postponed_ms) client.postponed_ms = service.loop.now_ms();
    return std::nullopt;
  }
  client.postponed_ms.reset();
  client.job.reset();
  client.found_payments.clear();
  client.has_fetched = false;
  client.sought_original.reset();
  client.step.reset();
  client.finished_steps = 0;
  client.split_script.reset();
  client.skips_signals = false;
  client.claimed_room = 0;
  client.share_call.reset();
  client.wait.reset();
  client.followed_to.reset();
  client.is_asking = command && (*command)->is(kAsks);
  ++service.counters.requests;
  if (!outcome) write_refusal(call, outcome.error());
  if (Transaction& transaction = client.transaction; transaction.is_open) {
    transaction.is_spoilt |= !outcome;
    if (command && (*command)->is(kEndsTransaction)) transaction = {};
  }
  Condition condition = condition_of(call);
  if (command && is_wait_measured(**command, condition)) {
    if (client.waits_began_ns == 0) client.waits_began_ns = base::monotonic_ns();
    condition.began_ns = client.waits_began_ns;
  }
  return condition;
}

}  // namespace casbook::gateway
