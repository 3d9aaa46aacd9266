// Notices a disk that has entries to sync and has synced none for a long time.
#pragma once

#include <cstdint>

#include "base/clock.h"

namespace casbook::replicate {

class DiskWatch {
 public:
  static constexpr int64_t kStallNs = 5000 * base::kNsPerMs;

  void note(uint64_t synced_index, uint64_t last_index, int64_t now_ns) {
    const bool is_waiting = synced_index < last_index;
    if (!is_waiting || !was_waiting_ || synced_index != synced_index_) since_ns_ = now_ns;
    was_waiting_ = is_waiting;
    synced_index_ = synced_index;
    is_stalled_ = now_ns - since_ns_ >= kStallNs;
  }
  bool is_stalled() const { return is_stalled_; }

 private:
  uint64_t synced_index_ = 0;
  int64_t since_ns_ = 0;
  bool was_waiting_ = false;
  bool is_stalled_ = false;
};

}  // namespace casbook::replicate
