// Tells an object that a fork has copied it. A process ID cannot, because a later descendant may
// get the ID of a process that has ended.
#pragma once

#include <cstdint>

#include <pthread.h>

namespace casbook::base {

class ForkMark {
 public:
  ForkMark() {
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++depth; });
  }

  bool is_forked() const { return own_depth_ != depth; }

 private:
  static inline uint64_t depth = 0;  // Only a child writes it, while it has one thread.
  uint64_t own_depth_ = depth;
};

}  // namespace casbook::base
