// Wakes the sleeping requests that have something to find. An expiry, a payment, a process on the
// host and another gateway do not call them.
//
// For a waiter it compares the versions of a lease. For all subscribers together it reads each new
// record once. A request that is woken in vain only goes back to sleep.
#pragma once

#include "gateway/commands/payment_scan.h"
#include "gateway/commands/service.h"

namespace casbook::gateway {

enum class Awaited { release, element, payment };

// Returns the alarm for the case that an attempt which begins after this call finds nothing.
Wait::Alarm plan_alarm(const Service& service, const std::string& lease, Awaited awaited);

class WaitWatch {
 public:
  explicit WaitWatch(Service& service) : service_(service) {}

  // Does the work that is due. Call it in each turn of the loop.
  void advance();
  // Returns when advance() has work, or UINT64_MAX.
  uint64_t due_ms() const { return service_.lines.is_empty() ? UINT64_MAX : look_ms_; }

 private:
  // Every request has to look for itself if one of these changes.
  struct Circumstances {
    uint64_t file_number = 0;
    uint64_t slots_version = 0;
    bool leads = false;
    bool has_diverged = false;
    bool operator==(const Circumstances&) const = default;
  };

  Circumstances read_circumstances() const;
  bool is_due(const Wait& wait) const;
  void start_scan();
  void finish_scan();

  Service& service_;
  Circumstances circumstances_;
  uint64_t look_ms_ = 0;
  std::shared_ptr<Job> scan_;
  uint64_t scan_end_lsn_ = 0;
  // The subscribers of the running scan, and their filters at its start.
  std::vector<std::weak_ptr<Wait>> subscribers_;
  PaymentFilters filters_;
};

}  // namespace casbook::gateway
