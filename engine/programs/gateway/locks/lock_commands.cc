// CASBOOK.LOCK, .UNLOCK, .RENEW and .CANCEL: locks that have an owner, and a line to wait in.
#include "api/attempts.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/commands.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/options.h"
#include "gateway/keys/key_access.h"
#include "gateway/keys/steps.h"
#include "gateway/locks/blocking_request.h"
#include "gateway/locks/shared_locks.h"

namespace casbook::gateway {
namespace {

// CASBOOK.LOCK with WAIT. The request stands in the book's line (lock_turns.h), and sleeps.
lease::WaitOptions write_terms(const LockClaim& claim, const std::string& lease,
                               lease::Arrival arrival) {
  const Client& client = claim.call.client;
  lease::WaitOptions terms{.name = lease, .arrival = arrival, .permits = claim.permits};
  if (claim.ticket) terms.party = client.id;
  if (claim.ticket || claim.permits != 1) return terms;
  // The owner may get the lock through another request, such as an earlier copy of this one.
  const std::string encoded = encode_key({client.database, claim.key}, KeyType::owned, claim.owner);
  terms.identity = lease::identify_by_value(cut_part(encoded, lease, 0));
  return terms;
}

// Returns nothing if the request should make an attempt now.
std::optional<Result<void>> resume_wait(const LockClaim& claim, Wait& wait) {
  Call& call = claim.call;
  if (wait.is_cancelled) return Code::wait_cancelled;
  LockTurn& turn = *wait.turn;
  if (!turn.is_due && call.service.loop.now_ms() < wait.until_ms)
    return call.sleep_until(wait.until_ms);
  if (!turn.is_due) return answered(call.reply.nil());
  ++call.service.counters.wait_attempts;
  if (slots_of(call.service)) call.slot = slot_of(claim.key);
  // A client would use its turn in the key's new group, and hold up those that are still here.
  if (!claim.ticket || !check_route(call)) return std::nullopt;
  turn.is_passed_on = true;
  return answered(call.reply.integer(static_cast<int64_t>(turn.arrival)));
}

// Runs `attempt` now and at each of the request's turns, until it fails or answers something other
// than nil, or until the time is over. Its argument says whether the request may take what is free.
// A request with TICKET is answered with its ticket at its turn instead, so that a client which has
// been paused is granted nothing. Errors also: wait_cancelled.
Result<void> wait_for_lock(const LockClaim& claim,
                           const std::function<Result<void>(bool is_first)>& attempt) {
  Call& call = claim.call;
  Service& service = call.service;
  std::shared_ptr<Wait>& wait = call.client.wait;
  // An attempt that is with the leader may succeed, so it has to end first.
  if (wait && !call.client.step && !call.client.share_call)
    if (auto ended = resume_wait(claim, *wait)) return *ended;
  const std::string lease = call.client.lease_of(claim.key);
  std::shared_ptr<LockTurn>& shown = call.client.lock_turn;
  if (!wait && !shown && claim.ticket.value_or(0) != 0)
    shown = service.turns.resume(call.client, lease, *claim.ticket);
  // The turn ends with the request, whatever its outcome, unless the request waits again.
  LockTurn* const own = wait ? wait->turn.get() : shown.get();
  const lease::Arrival arrival = own ? own->arrival : 0;
  if (arrival != 0) call.turn = {lease, arrival};
  if (auto done = attempt(!service.turns.has_earlier(lease, arrival)); !done) return done;
  const uint64_t now_ms = service.loop.now_ms();
  const auto wait_ms = static_cast<uint64_t>(std::min(claim.wait, kLeaseTtlMax).count());
  const uint64_t until_ms = wait ? wait->until_ms : now_ms + wait_ms;
  if (!call.reply.is_nil() || now_ms >= until_ms) return {};
  if (wait && wait->is_cancelled) return Code::wait_cancelled;
  // A forwarded attempt can end while this host is between two files of its book.
  if (!service.file()) return Code::book_moved;
  if (own) own->is_passed_on = true;
  auto turn = service.turns.join(*service.file(), call.client, write_terms(claim, lease, arrival));
  if (!wait)
    wait = service.lock_waits.join(
        {call.client, lease, std::string(claim.owner), std::string(claim.entry), until_ms});
  wait->turn = std::move(turn);
  call.client.held_up_since_ms.reset();
  return call.sleep_until(until_ms);
}

using ClaimOption = Option<LockClaim>;

Result<void> take_claim_ttl(LockClaim& into, Words values) {
  return parse_ttl(values[0], kNoEnd, into.ttl.emplace());
}

Result<void> take_claim_wait(LockClaim& into, Words values) {
  return parse_wait(values[0], into.wait);
}

Result<void> take_permits(LockClaim& into, Words values) {
  if (into.permits != 1) return base::bad_argument("expected either SHARED or PERMITS");
  into.permits = kSharedLease;
  if (values.empty()) return {};
  return parse_within("PERMITS", values[0], 1, kSharedLease, into.permits);
}

Result<void> take_claim_entry(LockClaim& into, Words values) {
  into.entry = values[0];
  if (!into.entry.empty() && into.entry.size() <= kValueBytesMax) return {};
  return base::bad_argument("ENTRY: expected 1 to 256 bytes");
}

Result<void> take_claim_ticket(LockClaim& into, Words values) {
  return parse_within("TICKET", values[0], 0, lease::kArrivalMax, into.ticket.emplace());
}

Result<void> take_claim_token(LockClaim& into, Words values) {
  into.token = values[0];
  return into.token.empty() ? base::bad_argument("TOKEN: expected a fencing token")
                            : Result<void>();
}

Result<void> take_claim_stamped(LockClaim& into, Words) {
  into.ends_attempts = true;
  return {};
}

constexpr ClaimOption kClaimEntryOption{"entry", 1, take_claim_entry};
constexpr ClaimOption kClaimTtlOption{"ttl", 1, take_claim_ttl};

Result<void> check_claim(const LockClaim& claim) {
  if (auto fits = check_key(claim.key); !fits) return fits;
  if (auto fits = check_value(claim.owner); !fits) return fits;
  if (claim.owner.empty()) return base::bad_argument("owner: expected at least one byte");
  return check_right_over_key(claim.call.user(), Right::lease, claim.key);
}

Result<void> parse_claim(LockClaim& claim, std::span<const ClaimOption> options) {
  if (auto parsed = parse_options(claim.call.words.subspan(3), options, claim); !parsed)
    return parsed;
  const bool needs_ttl =
      std::ranges::count(options, kClaimTtlOption.keyword, &ClaimOption::keyword) != 0;
  if (needs_ttl && !claim.ttl) return missing_ttl();
  return check_claim(claim);
}

bool is_owned_by(const KeyView& view, const LockClaim& claim) {
  return view.held && !view.native && view.type == KeyType::owned && view.value == claim.owner;
}

Result<void> add_lock_entry(const LockClaim& claim, LockEntries entries) {
  if (entries.contains(claim.entry)) return {};
  if (auto added = entries.add(claim.entry); !added) return added;
  claim.call.step->set_entries(claim.key, entries);
  return {};
}

Result<void> lock_exclusively(const LockClaim& claim, bool is_first) {
  Call& call = claim.call;
  const std::chrono::milliseconds ttl = claim.ttl.value_or(kNoEnd);
  const auto view = read_key(call, claim.key, Right::lease);
  if (!view) return view.error();
  if (is_owned_by(*view, claim)) {
    const auto entries = call.step->read_entries(claim.key);
    if (!entries) return entries.error();
    if (auto added = add_lock_entry(claim, *entries); !added) return added;
    call.reply.token({epoch_of_key(call.service, claim.key), view->lease.token});
    return ttl > time_left(*view) ? retime_key(call, claim.key, ttl) : Result<void>();
  }
  if (view->held || !is_first) return answered(call.reply.nil());
  grant_key(call, claim.key, KeyType::owned, claim.owner, ttl);
  if (auto written = write_own_token(call, claim.key); !written) return written;
  return claim.entry.empty() ? Result<void>() : add_lock_entry(claim, LockEntries(0));
}

Result<void> take_lock(const LockClaim& claim) {
  Call& call = claim.call;
  return wait_for_lock(claim, [&](bool is_first) {
    if (claim.permits != 1) return try_share(claim, is_first);
    return run_step(call, [&](Call&) { return lock_exclusively(claim, is_first); });
  });
}

Result<void> run_lock(Call& call) {
  static constexpr ClaimOption kOptions[] = {kClaimTtlOption,
                                             kClaimEntryOption,
                                             {"wait", 1, take_claim_wait},
                                             {"shared", 0, take_permits},
                                             {"permits", 1, take_permits},
                                             {"ticket", 1, take_claim_ticket},
                                             kStampOption<LockClaim>};
  LockClaim claim{call};
  if (auto parsed = parse_claim(claim, kOptions); !parsed) return parsed;
  return take_lock(claim);
}

// Runs `change` in a step unless the lock is shared, and otherwise `change_share`.
Result<void> change_lock(const LockClaim& claim,
                         Result<void> (*change)(const LockClaim&, const KeyView&),
                         Result<void> (*change_share)(const LockClaim&)) {
  auto done = run_step(claim.call, [&](Call& call) -> Result<void> {
    const auto view = read_key(call, claim.key, Right::lease);
    if (!view) return view.error();
    return view->shares != 0 ? Code::lease_held : change(claim, *view);
  });
  if (done || done.error().code != Code::lease_held) return done;
  claim.call.reply.clear();
  return change_share(claim);
}

Result<void> unlock_exclusive(const LockClaim& claim, const KeyView& view) {
  Call& call = claim.call;
  if (!is_owned_by(view, claim)) return answered(call.reply.nil());
  auto entries = call.step->read_entries(claim.key);
  if (!entries) return entries.error();
  const bool is_removed = entries->try_remove(claim.entry);
  call.reply.integer(entries->count());
  if (entries->count() == 0) return release_key(call, claim.key);
  if (is_removed) call.step->set_entries(claim.key, *entries);
  return {};
}

Result<void> run_unlock(Call& call) {
  LockClaim claim{call};
  if (auto parsed = parse_claim(claim, {&kClaimEntryOption, 1}); !parsed) return parsed;
  return change_lock(claim, unlock_exclusive, release_share);
}

Result<void> renew_exclusive(const LockClaim& claim, const KeyView& view) {
  bool is_own = is_owned_by(view, claim) && is_claimed_token(claim, view.lease.token);
  if (is_own && !claim.entry.empty()) {
    const auto entries = claim.call.step->read_entries(claim.key);
    if (!entries) return entries.error();
    is_own = entries->contains(claim.entry);
  }
  claim.call.reply.integer(is_own);
  return is_own ? retime_key(claim.call, claim.key, claim.ttl.value_or(kNoEnd)) : Result<void>();
}

Result<void> run_renew(Call& call) {
  static constexpr ClaimOption kOptions[] = {
      kClaimTtlOption, kClaimEntryOption, {"token", 1, take_claim_token}};
  LockClaim claim{call};
  if (auto parsed = parse_claim(claim, kOptions); !parsed) return parsed;
  return change_lock(claim, renew_exclusive, renew_share);
}

// Ends the stamped requests for the lock that any gateway may still run, and answers with `count`.
Result<void> end_lock_attempts(const LockClaim& claim, int64_t count) {
  Call& call = claim.call;
  if (slots_of(call.service)) call.slot = slot_of(claim.key);
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const PaymentId id = book::floor_id_of_lease(call.client.lease_of(claim.key));
  const auto write = [count](Reply& reply, const Result<book::EndedAttempts>& ended) {
    return ended ? answered(reply.integer(count)) : ended.error();
  };
  if (!call.is_forwarded)
    return write(call.reply, api::end_attempts(call.file->session(), id, call.slot));
  const api::CallPtr sent = forward_payments(call, api::EndAttemptsCall{id, call.slot}, 1);
  answer_when_forwarded(call, [sent, write](Reply& reply) {
    return write(reply, sent->answer<book::EndedAttempts>());
  });
  return {};
}

Result<void> cancel_lock(const LockClaim& claim) {
  Call& call = claim.call;
  call.service.turns.end_turn(call.client.lease_of(claim.key), claim.ticket.value_or(0));
  const auto count = static_cast<int64_t>(
      call.service.lock_waits.cancel(call.client.lease_of(claim.key), claim.owner, claim.entry));
  return claim.ends_attempts ? end_lock_attempts(claim, count)
                             : answered(call.reply.integer(count));
}

Result<void> run_cancel(Call& call) {
  static constexpr ClaimOption kOptions[] = {
      kClaimEntryOption, {"stamped", 0, take_claim_stamped}, {"ticket", 1, take_claim_ticket}};
  LockClaim claim{call};
  if (auto parsed = parse_claim(claim, kOptions); !parsed) return parsed;
  return cancel_lock(claim);
}

constexpr Command kLockCommands[] = {
    {"casbook.lock", -3, run_lock, kWrites, kOneKey},
    {"casbook.unlock", -3, run_unlock, kWrites, kOneKey},
    {"casbook.renew", -3, run_renew, kWrites, kOneKey},
    {"casbook.cancel", -3, run_cancel, kWrites, kOneKey},
};

}  // namespace

Result<void> run_request(Call& call, const service::LockRequest& request) {
  using enum service::LockAction;
  const bool needs_ttl = request.action == lock || request.action == renew;
  const auto is_time = [](auto time) { return time.count() >= 0 && time <= kLeaseTtlMax; };
  const bool has_sound_times =
      is_time(request.wait) && is_time(request.ttl) && (!needs_ttl || request.ttl.count() != 0);
  if (!has_sound_times || request.permits == 0 || request.permits > kSharedLease ||
      request.ticket > lease::kArrivalMax || request.entry.size() > kValueBytesMax)
    return base::bad_argument(
        "ttl, wait, permits, ticket, entry: expected what CASBOOK.LOCK takes");
  const std::string token = request.token ? request.token->text() : "";
  const LockClaim claim{call,         request.key,          request.owner, request.ttl,
                        request.wait, request.permits,      request.entry, request.ticket,
                        token,        request.ends_attempts};
  call.routing_key = request.key;
  if (auto sound = check_claim(claim); !sound) return sound;
  if (request.action == lock) return take_lock(claim);
  if (request.action == cancel) return cancel_lock(claim);
  return request.action == renew ? change_lock(claim, renew_exclusive, renew_share)
                                 : change_lock(claim, unlock_exclusive, release_share);
}

Commands lock_commands() { return kLockCommands; }

}  // namespace casbook::gateway
