#include "feed/standby.h"

#include <chrono>
#include <thread>

#include "feed/progress.h"

namespace casbook::feed {

namespace {

constexpr std::chrono::milliseconds kLookPause{250};
// These looks take three seconds, in which a working feed sends three heartbeats.
constexpr uint32_t kIdleLookCountMax = 12;

}  // namespace

Result<std::optional<Position>> Standby::await_other_feed() {
  for (uint32_t count = 0; count < kIdleLookCountMax; ++count) {
    if (last_) std::this_thread::sleep_for(kLookPause);
    if (api::is_over(core_)) return Code::book_moved;
    const auto looked = target_.read_activity();
    if (!looked) return looked.error();
    const std::optional<Activity>& activity = *looked;
    if (!activity) break;
    const bool has_progressed = shows_progress(*activity);
    last_ = activity;
    if (has_progressed) return std::optional(activity->position);
  }
  return std::optional<Position>();
}

// A heartbeat alone does not count while this host has more to send, because a feed on a host that
// is cut off from its cluster still sends heartbeats.
bool Standby::shows_progress(const Activity& activity) const {
  if (!last_) return false;
  if (activity.position != last_->position) return true;
  return activity.heartbeat != last_->heartbeat &&
         activity.position.lsn() >= last_sendable_lsn(core_);
}

}  // namespace casbook::feed
