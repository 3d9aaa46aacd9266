// Wakes the sleeping requests that have something to find. An expiry, a payment, a process on the
// host and another gateway do not call them.
//
// It compares the versions of each awaited list, and starts the scans for the subscribers. A
// request that is woken in vain only goes back to sleep.
#pragma once

#include "gateway/commands/service.h"

namespace casbook::gateway {

enum class Awaited { element, payment };

// Returns the alarm for the case that an attempt which begins after this call finds nothing.
Wait::Alarm plan_alarm(const Service& service, const std::string& lease, Awaited awaited);

class WaitWatch {
 public:
  explicit WaitWatch(Service& service) : service_(service) {}

  // Does the work that is due. Call it in each turn of the loop.
  void advance();
  // Returns when advance() has work, or UINT64_MAX.
  uint64_t due_ms() const;

 private:
  // Every request has to look for itself if one of these changes.
  struct WatchedState {
    uint64_t file_number = 0;
    uint64_t slots_version = 0;
    bool leads = false;
    bool has_diverged = false;
    bool is_stale = false;
    bool operator==(const WatchedState&) const = default;
  };

  WatchedState read_watched_state() const;
  bool is_due(const Wait& wait) const;
  void check_leases(bool wakes_all);

  Service& service_;
  WatchedState watched_;
  uint64_t poll_ms_ = 0;
  uint64_t lease_poll_ms_ = 0;
};

}  // namespace casbook::gateway
