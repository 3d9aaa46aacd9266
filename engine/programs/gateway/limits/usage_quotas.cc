#include "gateway/limits/usage_quotas.h"

#include "api/book_impl.h"
#include "api/core.h"
#include "base/assert.h"
#include "base/clock.h"
#include "book/accounts/hold_table.h"
#include "gateway/keys/key_step.h"
#include "lease/table.h"
#include "log/log_reader.h"

namespace casbook::gateway {
namespace {

// A follower lacks the clock of the deadlines. It goes by the date of the lock's last commit, or by
// the later date of the oldest record in the ring.
bool has_lock_expired(const commit::Store& store, const lease::Slot& slot) {
  if (slot.deadline() == lease::kNever) return false;
  const auto role = static_cast<arena::ReplicaRole>(store.replication().role.load_relaxed());
  if (role != arena::ReplicaRole::following) return slot.deadline() <= base::boot_clock_ns();
  int64_t date_ms = static_cast<int64_t>(slot[lease::kTraits] & lease::kDateMask);
  if (slot.version() != slot.lease().token.value) {
    const uint64_t lsn = std::max(Position{slot.version()}.lsn(), log::log_floor(store));
    log::Record record;
    if (log::fetch(store, lsn, record) != log::Fetch::got) return false;
    date_ms = std::max(date_ms, record.time_ms);
  }
  return base::wall_clock_ms() - date_ms > static_cast<int64_t>(slot[lease::kTtl] / base::kNsPerMs);
}

// The next two functions count what a user has in the book, by the tag that book::tag_of_user()
// gives it. Both read a whole table, one cell at a time, and write nothing.
//
// Expired locks are not counted. Their parts outlast them, so the result is at least the number of
// keys that could fill all the user's leases. Precondition of both: the tag is not 0.
uint64_t count_held_locks(const api::Core& core, uint32_t user_tag) {
  CASBOOK_ASSERT(user_tag != 0);
  const lease::Table table(core.store);
  const auto is_own = [user_tag](uint64_t tag) {
    return tag == user_tag || tag == tag_of_companions(user_tag);
  };
  uint64_t keys = 0;
  uint64_t leases = 0;
  lease::Slot slot;
  for (uint64_t i = 0; i < table.count(); ++i) {
    if (!is_own(commit::peek_word(core.store, table.at(i), lease::kCount).value >> 32)) continue;
    slot.read(core.store, nullptr, table.at(i));
    if (!slot.has_holder() || !is_own(slot.user_tag()) || has_lock_expired(core.store, slot))
      continue;
    ++leases;
    keys += slot.user_tag() == user_tag;
  }
  return std::max(keys, leases / kKeyLeasesMax);
}

// Holds that are due are not counted.
uint64_t count_open_holds(const api::Core& core, uint32_t user_tag) {
  CASBOOK_ASSERT(user_tag != 0);
  const int64_t age_ms = book::Age(core.store, core.tables).now_ms();
  uint64_t count = 0;
  book::HoldTable(core.store, core.tables).visit_all([&](const book::HoldCell& hold) {
    count += hold.is_open() && hold.user_tag() == user_tag && !hold.is_due(age_ms);
    return true;
  });
  return count;
}

// What the user takes through other gateways is missed for at most this long.
constexpr uint64_t kUsageCountLifeMs = 1000;
constexpr std::string_view kUsageJobKey = "holdings";

struct UsageCount {
  uint64_t held = 0;
  uint64_t claimed_before = 0;  // UsageEstimate::claimed when the count was ordered
  bool is_used = false;
  bool exceeds_quota = false;  // for the last claim of its request
};

UsageEstimate& estimate_of(Call& call, QuotaKind kind) {
  CASBOOK_ASSERT(!call.worker);
  return call.service.stored_ranges[{call.user().name, kind}];
}

// Returns null unless a count for this request is done.
UsageCount* find_own_count(const Client& client) {
  if (!client.job || !client.job->is_done || client.job->key != kUsageJobKey) return nullptr;
  return std::any_cast<UsageCount>(&client.job->result);
}

}  // namespace

Result<void> claim_quota(Call& call, QuotaKind kind, uint32_t count) {
  const User& user = call.user();
  const uint32_t quota = kind == QuotaKind::locks ? user.quotas.locks : user.quotas.holds;
  CASBOOK_ASSERT(quota != 0);
  if (count <= call.client.claimed_quota) return {};
  const uint32_t more = count - call.client.claimed_quota;
  const uint64_t now_ms = call.service.loop.now_ms();
  UsageEstimate& estimate = estimate_of(call, kind);
  UsageCount* const own = find_own_count(call.client);
  if (own) own->exceeds_quota = own->held + count > quota;
  if (own && !own->is_used) {
    own->is_used = true;
    estimate.held = own->held + (estimate.claimed - own->claimed_before);
    estimate.valid_until_ms = now_ms + kUsageCountLifeMs;
  }
  if (now_ms >= estimate.valid_until_ms || estimate.held + more > quota)
    return base::error_of(Code::quota_exceeded,
                          "user " + user.name + " may have " + std::to_string(quota) +
                              (kind == QuotaKind::locks ? " locks" : " open holds"));
  estimate.held += more;
  estimate.claimed += more;
  call.client.claimed_quota = count;
  return {};
}

void return_quota(Call& call, QuotaKind kind, uint32_t count) {
  uint64_t& held = estimate_of(call, kind).held;
  held -= std::min<uint64_t>(held, count);
}

Error confirm_over_quota(Call& call, QuotaKind kind, const Error& refusal) {
  CASBOOK_ASSERT(refusal.code == Code::quota_exceeded);
  if (const UsageCount* const own = find_own_count(call.client)) {
    // The refusal of a forwarded step may be older than the count.
    if (!own->is_used) return call.postpone({.code = Code::wait_timeout});
    if (own->exceeds_quota) return refusal;
    call.client.job.reset();
  }
  // On a follower, this waits for the connection's payments and for all that was acknowledged.
  if (auto entered = call.enter_to_change(Effect::reads); !entered) return entered.error();
  const auto count = [book = call.file->share_book(), tag = book::tag_of_user(call.user().name),
                      claimed = estimate_of(call, kind).claimed, kind] {
    const auto core = BookAccess::core_of(*book);
    return UsageCount{
        kind == QuotaKind::locks ? count_held_locks(*core, tag) : count_open_holds(*core, tag),
        claimed};
  };
  if (!call.client.job || call.client.job->key != kUsageJobKey) {
    call.client.job = std::make_shared<Job>(Job{std::string(kUsageJobKey), count});
    call.client.job->stale_ms = call.half_time_ms();
    call.service.usage_jobs.add(call.client.job);
  }
  return call.postpone(base::error_of(Code::wait_timeout, "the user's quota is being checked"));
}

}  // namespace casbook::gateway
