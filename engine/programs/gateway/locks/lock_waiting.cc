#include "gateway/locks/lock_waiting.h"

#include "gateway/cluster/routing.h"
#include "gateway/commands/commands.h"

namespace casbook::gateway {

namespace {

lease::WaitTerms write_terms(const LockClaim& claim, const std::string& lease,
                             lease::Arrival arrival) {
  const Client& client = claim.call.client;
  lease::WaitTerms terms{.name = lease, .arrival = arrival, .permits = claim.permits};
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

}  // namespace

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

}  // namespace casbook::gateway
