#include "client/remote/remote_attempts.h"

#include "base/clock.h"
#include "client/calls/answer_views.h"
#include "client/calls/resolution.h"
#include "client/remote/remote_requests.h"
#include "service/requests/validation.h"

namespace casbook::client {

namespace {

constexpr int64_t kRenewalRetryNs = 20 * base::kNsPerMs;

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
  service::LockRequest cancel = make_lock_request(
      service::LockAction::cancel, std::get<AcquireLease>(request->asked).name, request->holder);
  cancel.ticket = request->arrival;
  GatewayRequest sent = write_lock_request(cancel);
  sent.is_detached = true;
  router_.send({std::move(sent), [this, request](GatewayReply&) { finished_.push_back(request); }});
}

template <class Proceed>
void RemoteAttempts::ask(const RequestPtr& request, GatewayRequest&& command, Proceed proceed) {
  auto done = [this, request, proceed](GatewayReply& reply) {
    reply.value ? proceed(request, reply) : finish(request, read_failure(*request, reply));
  };
  const auto has_ended = [asked = request.get()](bool) { return asked->is_abandoned(); };
  router_.send({std::move(command), std::move(done), has_ended});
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
    send(request);
}

void RemoteAttempts::send(const RequestPtr& request) {
  // The facts are absent for a moment after a restore.
  if (!router_.facts()) return start(request);
  auto sent = write_request(*request, *router_.facts());
  if (!sent) return finish(request, {sent.error()});
  sent->is_detached |= sent->slot && may_cross_groups(request->asked, *sent->slot, router_);
  ask(request, std::move(*sent), std::bind_front(&RemoteAttempts::take_reply, this));
}

void RemoteAttempts::take_reply(const RequestPtr& request, GatewayReply& reply) {
  if (!reply.value) return finish(request, read_failure(*request, reply));
  if (is_one_of<AcquireLease, ReleaseLease>(request->asked))
    return take_lock_answer(request, reply);
  finish(request, read_success(*request, reply));
}

// An attempt is granted either before the first request, and is then released, or never.
void RemoteAttempts::end_acquisition(const RequestPtr& request) {
  const Holding& lease = *request->released;
  const auto write = [&](service::LockAction action) {
    service::LockRequest lock = make_lock_request(action, lease.fence().lease, lease.holder());
    lock.ends_attempts = action == service::LockAction::cancel;
    GatewayRequest sent = write_lock_request(lock);
    sent.is_detached = true;
    return sent;
  };
  ask(request, write(service::LockAction::cancel),
      [this](const RequestPtr& same, GatewayReply&) { send(same); });
  // That answer waits for a sync, which may outlast this process. So a first release goes at once.
  router_.send({write(service::LockAction::unlock), [](GatewayReply&) {}});
}

// Even the first attempt names the account's position, because it may arrive after a later change.
void RemoteAttempts::change_account(const RequestPtr& request, const std::string& account) {
  const uint32_t slot = slot_of(checked_account(account));
  const bool has_position = request->is_in_doubt;
  if (!has_position) request->group = router_.identify_group(slot);
  const bool is_unsafe = request->unchanged_since ? request->group != router_.identify_group(slot)
                                                  : request->is_in_doubt;
  if (is_unsafe)
    return finish(request, {base::error_of(Code::outcome_unknown,
                                           "another attempt could overwrite a later change"),
                            Verdict::failed});
  if (has_position) return send(request);
  const AnyRequest read = ReadAccount{account};
  ask(request,
      {.bytes = service::flat::encode(service::Family::client, read),
       .slot = slot,
       .lane = Lane::reads},
      [=, this](const RequestPtr& same, GatewayReply& reply) {
        if (same->group != router_.identify_group(slot)) return start(same);
        const auto found = read_answer<AccountView>(reply.value);
        if (!found) return finish(same, {found.error(), Verdict::failed});
        same->unchanged_since = found->position;
        send(same);
      });
}

void RemoteAttempts::end_attempts(const RequestPtr& request) {
  const FloorKey key = *find_floor_key(request->asked);
  if (!key.payer && router_.facts()->is_sharded)
    return finish(request, {*request->refusal, Verdict::failed});
  ask(request, write_ending_request(key), [this](const RequestPtr& same, GatewayReply& reply) {
    const auto is_used = read_answer<service::EndAttempts::Answer>(reply.value);
    same->is_id_used = is_used && *is_used;
    finish(same, {as_done(is_used)});
  });
}

Attempt RemoteAttempts::read_failure(Request& request, const GatewayReply& reply) {
  Error error = reply.value.error();
  if (reply.is_in_doubt && !request.refusal) {
    request.is_in_doubt = true;
    note_release(request, true);
  }
  if (reply.verdict != Verdict::answered) return {error, reply.verdict};
  if (error.code == Code::undone) return {error};
  // Another host may have the history that this one lacks.
  if (error.code == Code::past_missing && router_.group_count() == 1 &&
      ++request.gap_count < router_.count_gateways()) {
    router_.leave(reply.gateway, error);
    return {error, Verdict::repeat};
  }
  if (is_list_of_one(request.asked)) error.payment = 0;
  return make_attempt(error);
}

Attempt RemoteAttempts::read_success(Request& request, GatewayReply& reply) {
  auto answer = read_answer_of(request.asked, reply.value);
  if (answer) return {std::move(answer)};
  if (!is_read(request.asked)) request.is_in_doubt = true;
  return {answer.error(), Verdict::failed};
}

void RemoteAttempts::take_lock_answer(const RequestPtr& request, const GatewayReply& reply) {
  CASBOOK_ASSERT(backend_ != nullptr);
  const auto answer = read_answer<service::LockRequest::Answer>(reply.value);
  if (!answer) {
    request->is_in_doubt = true;
    return finish(request, {answer.error(), Verdict::failed});
  }
  const bool is_nil = std::holds_alternative<std::monostate>(*answer);
  if (request->released) {
    note_release(*request, !is_nil);
    return finish(request, {AnyAnswer(Done{})});
  }
  if (is_nil) return finish(request, {Code::lease_held});
  if (const auto* const turn = std::get_if<int64_t>(&*answer)) {
    request->arrival = static_cast<uint64_t>(std::max<int64_t>(*turn, 0));
    return start(request);
  }
  request->is_in_doubt = true;
  const auto& claim = std::get<AcquireLease>(request->asked);
  const auto [epoch, token] = std::get<service::FencingToken>(*answer);
  const auto lease =
      std::make_shared<RemoteHolding>(Fence{claim.name, token, epoch}, request->holder, claim.ttl,
                                      reply.sent_ns, backend_->number());
  schedule_renewal(lease, 0);
  finish(request, {AnyAnswer(HeldLease(lease))});
}

void RemoteAttempts::schedule_renewal(const std::shared_ptr<RemoteHolding>& lease,
                                      int64_t pause_ns_min) {
  if (const auto due_ns = lease->renewal_due_ns())
    renewals_.emplace(std::max(*due_ns, base::boot_clock_ns() + pause_ns_min), lease);
}

// Renewals are not detached, so the silence of their gateway shows soon.
void RemoteAttempts::renew(const std::shared_ptr<RemoteHolding>& lease) {
  const auto expiry = *expiries_.emplace(lease->expires_ns(), lease).first;
  router_.send({lease->write_renewal(), [this, lease, expiry](GatewayReply& reply) {
                  expiries_.erase(expiry);
                  const bool is_taken = lease->take_renewal(
                      read_answer<service::LockRequest::Answer>(reply.value), reply.sent_ns);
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
