#include "gateway/limits/holdings.h"

#include "api/book_impl.h"
#include "gateway/limits/holding_count.h"

namespace casbook::gateway {

namespace {

// What the user takes through other gateways is missed for at most this long.
constexpr uint64_t kHoldingCountLifeMs = 1000;
constexpr std::string_view kHoldingJobKey = "holdings";

struct HoldingCount {
  uint64_t held = 0;
  uint64_t claimed_before = 0;  // HoldingEstimate::claimed when the count was ordered
  bool is_used = false;
  bool leaves_no_room = false;  // for the last claim of its request
};

HoldingEstimate& estimate_of(Call& call, Holding kind) {
  CASBOOK_ASSERT(!call.worker);
  return call.service.holdings[{call.user().name, kind}];
}

// Returns null unless a count for this request is done.
HoldingCount* find_own_count(const Client& client) {
  if (!client.job || !client.job->is_done || client.job->key != kHoldingJobKey) return nullptr;
  return std::any_cast<HoldingCount>(&client.job->result);
}

}  // namespace

Result<void> claim_room(Call& call, Holding kind, uint32_t count) {
  const User& user = call.user();
  const uint32_t quota = kind == Holding::locks ? user.quotas.locks : user.quotas.holds;
  CASBOOK_ASSERT(quota != 0);
  if (count <= call.client.claimed_room) return {};
  const uint32_t more = count - call.client.claimed_room;
  const uint64_t now_ms = call.service.loop.now_ms();
  HoldingEstimate& estimate = estimate_of(call, kind);
  HoldingCount* const own = find_own_count(call.client);
  if (own) own->leaves_no_room = own->held + count > quota;
  if (own && !own->is_used) {
    own->is_used = true;
    estimate.held = own->held + (estimate.claimed - own->claimed_before);
    estimate.valid_until_ms = now_ms + kHoldingCountLifeMs;
  }
  if (now_ms >= estimate.valid_until_ms || estimate.held + more > quota)
    return base::error_of(Code::quota_exceeded,
                          "user " + user.name + " may have " + std::to_string(quota) +
                              (kind == Holding::locks ? " locks" : " open holds"));
  estimate.held += more;
  estimate.claimed += more;
  call.client.claimed_room = count;
  return {};
}

void return_room(Call& call, Holding kind, uint32_t count) {
  uint64_t& held = estimate_of(call, kind).held;
  held -= std::min<uint64_t>(held, count);
}

Error confirm_over_quota(Call& call, Holding kind, const Error& refusal) {
  CASBOOK_ASSERT(refusal.code == Code::quota_exceeded);
  if (const HoldingCount* const own = find_own_count(call.client)) {
    // The refusal of a forwarded step may be older than the count.
    if (!own->is_used) return call.postpone({.code = Code::wait_timeout});
    if (own->leaves_no_room) return refusal;
    call.client.job.reset();
  }
  // On a follower, this waits for the connection's payments and for all that was acknowledged.
  if (auto entered = call.enter_to_change(Effect::reads); !entered) return entered.error();
  const auto count = [book = call.file->share_book(), tag = book::tag_of_user(call.user().name),
                      claimed = estimate_of(call, kind).claimed, kind] {
    const auto core = BookAccess::core_of(*book);
    return HoldingCount{
        kind == Holding::locks ? count_held_locks(*core, tag) : count_open_holds(*core, tag),
        claimed};
  };
  if (!call.client.job || call.client.job->key != kHoldingJobKey) {
    call.client.job = std::make_shared<Job>(Job{std::string(kHoldingJobKey), count});
    call.client.job->stale_ms = call.half_time_ms();
    call.service.holding_jobs.add(call.client.job);
  }
  return call.postpone(base::error_of(Code::wait_timeout, "the user's quota is being checked"));
}

}  // namespace casbook::gateway
