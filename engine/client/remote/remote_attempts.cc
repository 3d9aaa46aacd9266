#include "client/remote/remote_attempts.h"

#include "base/clock.h"
#include "client/calls/answer_views.h"
#include "client/calls/resolution.h"
#include "client/remote/remote_protocol.h"

namespace casbook::client {

namespace {

constexpr int64_t kRenewalRetryNs = 20 * base::kNsPerMs;

bool is_stale_and_empty(const GatewayReply& reply) {
  const auto is_so = read_reply(reply.value, [](ReplyPart page) {
    return page.has("stale_ms") && page["payments"].items().empty();
  });
  return is_so && *is_so;
}

void note_release(const Request& request, bool was_held) {
  if (request.released) request.released->note_release(was_held);
}

// The reply to a payment across groups waits for the other group, which must delay no other reply.
bool may_cross_groups(const AnyRequest& request, uint32_t slot, GatewayRouter& router) {
  const auto* const transfer = std::get_if<Transfer>(&request);
  if (!transfer || router.group_count() == 1) return false;
  return transfer->kind == PaymentKind::refund ||
         std::ranges::any_of(transfer->postings, [&](const Transfer::Leg& leg) {
           return router.identify_group(slot_of(checked_account(leg.account))) !=
                  router.identify_group(slot);
         });
}

}  // namespace

void RemoteAttempts::finish(const RequestPtr& request, Attempt attempt) {
  request->last = std::move(attempt);
  if (request->arrival == 0 || request->last.result || !request->is_abandoned())
    return finished_.push_back(request);
  // The lease is kept free for this waiter until its turn is used or given back.
  const std::string& name = std::get<AcquireLease>(request->asked).name;
  GatewayRequest command = write_lock_command("CASBOOK.CANCEL", name, request->holder);
  command.words.insert(command.words.end(), {"TICKET", std::to_string(request->arrival)});
  command.is_tagged = true;
  router_.send(
      {std::move(command), [this, request](GatewayReply&) { finished_.push_back(request); }});
}

template <class Proceed>
void RemoteAttempts::ask(const RequestPtr& request, GatewayRequest&& command, Proceed proceed) {
  if (request->command) {
    command.lane = Lane::payments;
    command.is_tagged = false;
    if (command.is_change)
      command.words.insert(command.words.end(), {"LEVEL", request->command->level});
  }
  auto done = [this, request, proceed](GatewayReply& reply) {
    reply.value ? proceed(request, reply) : finish(request, read_failure(*request, reply));
  };
  router_.send({std::move(command), std::move(done), &request->has_ended});
}

void RemoteAttempts::start(const RequestPtr& request) {
  if (!router_.facts())
    ask(request, {}, [this](const RequestPtr& same, GatewayReply&) { start(same); });
  else if (request->refusal)
    end_attempts(request);
  else if (const std::string* const account = find_changed_account(request->asked))
    change_account(request, *account);
  else if (request->released && request->released->is_in_doubt())
    end_acquisition(request);
  else
    send(request, 0);
}

void RemoteAttempts::send(const RequestPtr& request, uint32_t scale, bool has_read_ledgers) {
  std::string missing_ledger;
  auto command = write_request(*request, *router_.facts(), scale, missing_ledger);
  if (!missing_ledger.empty() && !has_read_ledgers) return read_ledgers(request, missing_ledger);
  if (!command) return finish(request, {command.error()});
  command->is_tagged |= command->slot && may_cross_groups(request->asked, *command->slot, router_);
  ask(request, std::move(*command), [this](const RequestPtr& same, GatewayReply& reply) {
    const bool is_turn =
        is_one_of<AcquireLease>(same->asked) && reply.value->type == RespValue::Type::integer;
    if (!is_turn) return finish(same, read_success(*same, reply));
    same->arrival = static_cast<uint64_t>(std::max<int64_t>(reply.value->integer, 0));
    start(same);
  });
}

// An attempt is granted either before the first command, and is then released, or never.
void RemoteAttempts::end_acquisition(const RequestPtr& request) {
  const Holding& lease = *request->released;
  GatewayRequest command =
      write_lock_command("CASBOOK.CANCEL", lease.fence().lease, lease.holder());
  command.words.emplace_back("STAMPED");
  command.is_tagged = true;
  ask(request, std::move(command),
      [this](const RequestPtr& same, GatewayReply&) { send(same, 0); });
  // That reply waits for a sync, which may outlast this process. So a first release goes at once.
  command = write_lock_command("CASBOOK.UNLOCK", lease.fence().lease, lease.holder());
  command.is_tagged = true;
  router_.send({std::move(command), [](GatewayReply&) {}});
}

// The reply waits for the best level, so no failover can give one of its ledgers another scale. The
// group that opens the ledger is asked first, but the others have it too.
void RemoteAttempts::read_ledgers(const RequestPtr& request, const std::string& missing) {
  GatewayRequest command{.words = {"CASBOOK.BOOK", "LEVEL", "best"},
                         .group = request->repeat_count,
                         .lane = Lane::reads};
  if (request->repeat_count == 0) command.slot = slot_of(missing);
  ask(request, std::move(command), [this](const RequestPtr& same, GatewayReply& reply) {
    auto facts = read_reply(reply.value, BookFacts::read);
    if (!facts || !router_.facts()) return finish(same, {malformed_reply(), Verdict::repeat});
    router_.facts()->scales = std::move(facts->scales);
    send(same, 0, true);
  });
}

// Even the first attempt names the account's position, because it may arrive after a later change.
void RemoteAttempts::change_account(const RequestPtr& request, const std::string& account) {
  const uint32_t slot = slot_of(checked_account(account));
  const bool has_position = request->is_in_doubt || request->command;
  if (!has_position) request->group = router_.identify_group(slot);
  const bool is_unsafe = request->unchanged_since ? request->group != router_.identify_group(slot)
                                                  : request->is_in_doubt;
  if (is_unsafe)
    return finish(request, {base::error_of(Code::outcome_unknown,
                                           "another attempt could overwrite a later change"),
                            Verdict::failed});
  if (request->command) return send(request, request->command->scale);
  ask(request, {.words = {"CASBOOK.ACCOUNT", account}, .slot = slot, .lane = Lane::reads},
      [=, this](const RequestPtr& same, GatewayReply& reply) {
        if (same->group != router_.identify_group(slot)) return start(same);
        const auto scale = read_reply(reply.value, [&](ReplyPart found) {
          if (!has_position) same->unchanged_since = found["position"].position();
          return found["available"].scale();
        });
        scale ? send(same, *scale) : finish(same, {scale.error(), Verdict::failed});
      });
}

void RemoteAttempts::end_attempts(const RequestPtr& request) {
  const FloorKey key = *find_floor_key(request->asked);
  if (!key.payer && router_.facts()->is_sharded)
    return finish(request, {*request->refusal, Verdict::failed});
  ask(request, write_ending_command(key), [this](const RequestPtr& same, GatewayReply& reply) {
    finish(same, {as_done(read_reply(reply.value, [&](ReplyPart ended) {
             return same->is_id_used = ended["used"].flag();
           }))});
  });
}

Attempt RemoteAttempts::read_failure(Request& request, const GatewayReply& reply) {
  Error error = reply.value.error();
  if (reply.is_in_doubt && !request.refusal) {
    request.is_in_doubt = true;
    note_release(request, true);
  }
  if (reply.verdict != Verdict::answered) return {error, reply.verdict};
  if (request.command || error.code == Code::undone) return {error};
  // Another host may have the history that this one lacks.
  if (error.code == Code::past_missing && router_.group_count() == 1 &&
      ++request.gap_count < router_.count_gateways()) {
    router_.leave(reply.gateway, error);
    return {error, Verdict::repeat};
  }
  if (is_one_of<Linked>(request.asked) && transfers_of(request.asked).size() == 1)
    error.payment = 0;
  return make_attempt(error);
}

Attempt RemoteAttempts::read_success(Request& request, GatewayReply& reply) {
  if (is_one_of<AcquireLease>(request.asked)) return read_grant(request, reply);
  if (is_one_of<FollowPayments>(request.asked) && is_stale_and_empty(reply)) {
    router_.leave(reply.gateway, host_is_stale());
    return {host_is_stale(), Verdict::repeat};
  }
  note_release(request, reply.value->type != RespValue::Type::nil);
  auto answer =
      read_reply(reply.value, [&](ReplyPart all) { return read_answer(request.asked, all); });
  if (request.command) request.command->reply = std::move(*reply.value);
  if (answer) return {std::move(answer)};
  if (!is_read(request.asked)) request.is_in_doubt = true;
  return {answer.error(), Verdict::failed};
}

Attempt RemoteAttempts::read_grant(Request& request, const GatewayReply& reply) {
  CASBOOK_ASSERT(backend_ != nullptr);
  const auto& claim = std::get<AcquireLease>(request.asked);
  if (reply.value->type == RespValue::Type::nil) return {Code::lease_held};
  request.is_in_doubt = true;
  auto fence =
      read_reply(reply.value, [&](ReplyPart token) { return read_fence(claim.name, token); });
  if (!fence) return {fence.error(), Verdict::failed};
  const auto lease = std::make_shared<RemoteHolding>(std::move(*fence), request.holder, claim.ttl,
                                                     reply.sent_ns, backend_->number());
  schedule_renewal(lease, 0);
  return {AnyAnswer(HeldLease(lease))};
}

void RemoteAttempts::schedule_renewal(const std::shared_ptr<RemoteHolding>& lease,
                                      int64_t pause_ns_min) {
  if (const auto due_ns = lease->renewal_due_ns())
    renewals_.emplace(std::max(*due_ns, base::boot_clock_ns() + pause_ns_min), lease);
}

// Renewals are not tagged, so the silence of their gateway shows soon.
void RemoteAttempts::renew(const std::shared_ptr<RemoteHolding>& lease) {
  const auto expiry = *expiries_.emplace(lease->expires_ns(), lease).first;
  router_.send({lease->write_renewal(), [this, lease, expiry](GatewayReply& reply) {
                  expiries_.erase(expiry);
                  const bool is_taken = lease->take_renewal(reply.value, reply.sent_ns);
                  schedule_renewal(lease, is_taken ? 0 : kRenewalRetryNs);
                }});
}

std::vector<RequestPtr> RemoteAttempts::advance(int64_t until_ns, int wake) {
  const int64_t boot_ns = base::boot_clock_ns();
  for (; !renewals_.empty() && renewals_.begin()->first <= boot_ns;
       renewals_.erase(renewals_.begin()))
    if (const auto lease = renewals_.begin()->second.lock(); lease && lease->renewal_due_ns())
      renew(lease);
  // Reading the status signals the loss.
  while (!expiries_.empty() && expiries_.begin()->first <= boot_ns)
    expiries_.extract(expiries_.begin()).value().second->status();
  const int64_t due_ns = std::min(renewals_.empty() ? kNever : renewals_.begin()->first,
                                  expiries_.empty() ? kNever : expiries_.begin()->first);
  if (due_ns != kNever) until_ns = std::min(until_ns, base::monotonic_ns() + due_ns - boot_ns);
  router_.advance(finished_.empty() ? until_ns : 0, wake);
  return std::exchange(finished_, {});
}

}  // namespace casbook::client
