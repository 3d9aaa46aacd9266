#include "gateway/locks/shared_locks.h"

#include "base/hash.h"
#include "base/random_word.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/commands.h"
#include "gateway/limits/usage_quotas.h"
#include "gateway/locks/lock_attempt.h"

namespace casbook::gateway {

namespace {

// The owner IDs of one owner's shares differ only in these bits.
constexpr uint64_t kShareEntryMask = (uint64_t{1} << 44) - 1;

uint64_t owner_id_of(const LockClaim& claim) {
  const uint64_t owner = base::hash_bytes(claim.owner.data(), claim.owner.size());
  if (claim.entry.empty()) return owner | 1;
  const uint64_t entry = base::hash_bytes(claim.entry.data(), claim.entry.size(), owner);
  return (owner ^ (entry & kShareEntryMask)) | 1;
}

// The value only describes the holder in listings, so a long one is cut short.
api::AcquireCall plan_share(const LockClaim& claim) {
  const KeyName name{claim.call.client.database, claim.key};
  const std::string lease = lease_name_of(name);
  const std::string value =
      is_own_lease_name(name) && fits_plainly(claim.key, KeyType::string, claim.owner)
          ? std::string(claim.owner)
          : encode_key(name, KeyType::string, claim.owner);
  return {
      .names = {lease},
      .options = {.ttl = claim.ttl.value_or(kNoEnd),
                  .owner_id = owner_id_of(claim),
                  .detached = true,
                  .operation_id = claim.entry.empty() ? base::random_word() : owner_id_of(claim),
                  .permits = claim.permits,
                  .value = std::string(cut_part(value, lease, 0)),
                  .user_tag = lock_tag_of(claim.call.user())}};
}

struct OwnShares {
  std::optional<Lease> claimed;  // the share that the request names
  uint32_t other_entries = 0;    // in the owner's other shares
};

OwnShares find_shares(const LockClaim& claim) {
  const api::AcquireCall own = plan_share(claim);
  OwnShares shares;
  for (const LeaseInfo& holder : claim.call.file->book().lease_holders(own.names[0])) {
    if (!holder.shared || !holder.detached || holder.remaining.count() <= 0) continue;
    const uint64_t difference = holder.owner_id ^ own.options.owner_id;
    if (difference == 0)
      shares.claimed = holder.lease;
    else if (difference <= kShareEntryMask && holder.value == own.options.value)
      shares.other_entries += holder.count;
  }
  return shares;
}

Result<void> write_share(Reply& reply, const Result<Grant>& grant) {
  if (grant) return answered(reply.token({0, grant->lease.token}));
  return grant.error().code == Code::lease_held ? answered(reply.nil()) : grant.error();
}

bool has_lost_share(const Error& error) {
  return error.code == Code::lease_missing || error.code == Code::lease_superseded ||
         error.code == Code::lease_expired;
}

Result<void> write_release(Reply& reply, const Result<Released>& released, uint32_t other_entries) {
  if (released) return answered(reply.integer(int64_t{released->count} + other_entries));
  if (!has_lost_share(released.error())) return released.error();
  return answered(other_entries != 0 ? reply.integer(other_entries) : reply.nil());
}

// A revocation can leave less time than was asked for. Half of it allows for a slow reply.
Result<void> write_renewal(Reply& reply, const Result<Grant>& grant,
                           std::chrono::milliseconds ttl) {
  if (!grant && !has_lost_share(grant.error())) return grant.error();
  const bool is_renewed =
      grant && (grant->remaining == kNoEndRemaining ||
                std::chrono::ceil<std::chrono::milliseconds>(grant->remaining) >= ttl / 2);
  return answered(reply.integer(is_renewed));
}

Result<OwnShares> enter_for_share(const LockClaim& claim) {
  if (auto entered = claim.call.enter_to_change(Effect::changes_leases); !entered)
    return entered.error();
  claim.call.lsn_before = claim.call.file->last_lsn();
  return find_shares(claim);
}

}  // namespace

bool is_claimed_token(const LockClaim& claim, Position token) {
  return claim.token.empty() ||
         claim.token == FencingToken{epoch_of_key(claim.call.service, claim.key), token}.text();
}

Result<void> try_share(const LockClaim& claim, bool is_first) {
  Call& call = claim.call;
  api::CallPtr& sent = call.client.share_call;
  if (!sent) {
    if (slots_of(call.service))
      return base::bad_argument(
          "SHARED, PERMITS: not available in a sharded deployment, because shares do not move "
          "between groups");
    const auto own = enter_for_share(claim);
    if (!own) return own.error();
    if (!is_first && !own->claimed && own->other_entries == 0) return answered(call.reply.nil());
    if (!own->claimed && call.user().quotas.locks != 0)
      if (auto claimed = claim_quota(call, QuotaKind::locks, 1); !claimed)
        return confirm_over_quota(call, QuotaKind::locks, claimed.error());
    const api::AcquireCall request = plan_share(claim);
    // An owner enters again past all waiters, which may be waiting for it.
    if (own->other_entries != 0) call.turn = {request.names[0], 1};
    if (!call.is_forwarded) {
      const LockAttempt attempt(call);
      return write_share(call.reply,
                         call.file->session().try_acquire(request.names[0], request.options));
    }
    sent = call.service.forwarder.caller().submit(request, options_of_lock(call));
  }
  if (!sent->is_done()) return await_own_call(call, sent);
  auto grant = api::first_answer(sent->answer<std::vector<Grant>>());
  // The earlier copy could be granted after this one has been released, unless the client ends it.
  if (std::exchange(sent, {})->was_repeated() && call.stamp != Position{})
    grant = Code::outcome_unknown;
  call.condition = {.is_forwarded = true};
  const auto written = write_share(call.reply, grant);
  return written ? written : without_redirect(written.error());
}

Result<void> release_share(const LockClaim& claim) {
  Call& call = claim.call;
  const auto own = enter_for_share(claim);
  if (!own) return own.error();
  const std::optional<Lease>& share = own->claimed;
  // Without an ID it cannot release the other shares, so its client must not repeat it for them.
  const uint32_t others = share || !claim.entry.empty() ? own->other_entries : 0;
  if (!share) return write_release(call.reply, Code::lease_missing, others);
  if (!call.is_forwarded)
    return write_release(call.reply, call.file->session().release(*share), others);
  const auto sent = forward_payments(call, api::ReleaseCall{*share, base::random_word()}, 1);
  answer_when_forwarded(call, [sent, others](Reply& reply) {
    return write_release(reply, sent->answer<Released>(), others);
  });
  return {};
}

Result<void> renew_share(const LockClaim& claim) {
  Call& call = claim.call;
  const auto own = enter_for_share(claim);
  if (!own) return own.error();
  const std::optional<Lease>& share = own->claimed;
  if (!share || !is_claimed_token(claim, share->token)) return answered(call.reply.integer(0));
  const std::chrono::milliseconds ttl = claim.ttl.value_or(kNoEnd);
  if (!call.is_forwarded)
    return write_renewal(call.reply, call.file->session().set_ttl(*share, ttl), ttl);
  const auto sent = forward_payments(call, api::RenewCall{*share, ttl, true}, 1);
  answer_when_forwarded(
      call, [sent, ttl](Reply& reply) { return write_renewal(reply, sent->answer<Grant>(), ttl); });
  return {};
}

}  // namespace casbook::gateway
