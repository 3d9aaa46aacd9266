// What the loop of a gateway and the threads that deal with other groups share. Thread-safe.
#pragma once

#include <array>
#include <condition_variable>
#include <mutex>

#include "api/core.h"
#include "gateway/protocol/config.h"
#include "protocol/messages.h"

namespace casbook::gateway {

class SharedPeerState {
 public:
  using Clock = std::chrono::steady_clock;
  // A thread is called by the number of the group that it deals with; the mover by this one.
  static constexpr uint32_t kMover = 0;

  struct State {
    std::shared_ptr<api::Core> core;                 // null: the book is between two files
    std::shared_ptr<const sharding::Layout> wanted;  // as etcd had it last
    bool has_read_etcd = false;
    std::optional<Clock::time_point> founded_at;  // when this gateway saw the first layout appear
    Clock::time_point moves_paused_until, crossings_paused_until;
    std::array<std::optional<Endpoint>, kGroupsMax + 1> leaders;
    std::string move_trouble;
    bool is_stopping = false;
  };

  // Returns what `use` makes of the state.
  template <class Use>
  auto with(Use use) {
    const std::lock_guard lock(mutex_);
    return use(state_);
  }

  void wake(uint32_t thread) {
    if (!with([&](State&) { return std::exchange(is_woken_[thread], true); }))
      wakeups_[thread].notify_one();
  }
  void wake_all() {
    for (uint32_t thread = 0; thread <= kGroupsMax; ++thread) wake(thread);
  }
  // Sleeps until it is woken, at most for `time`. Returns false when the thread is to end.
  bool wait_for_work(uint32_t thread, std::chrono::milliseconds time) {
    std::unique_lock lock(mutex_);
    wakeups_[thread].wait_for(lock, time, [&] { return is_woken_[thread] || state_.is_stopping; });
    is_woken_[thread] = false;
    return !state_.is_stopping;
  }

 private:
  std::mutex mutex_;
  State state_;
  std::array<std::condition_variable, kGroupsMax + 1> wakeups_;
  std::array<bool, kGroupsMax + 1> is_woken_{};
};

}  // namespace casbook::gateway
