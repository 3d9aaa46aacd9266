// Tells an object that a fork has copied it, without a system call.
#pragma once

#include <cstdint>

#include <pthread.h>

namespace casbook::client {

class ForkMark {
 public:
  ForkMark() {
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++depth; });
  }

  bool is_forked() const { return own_depth_ != depth; }

 private:
  static inline uint64_t depth = 0;  // Only a child writes it, while it has one thread.
  const uint64_t own_depth_ = depth;
};

}  // namespace casbook::client
