// The state that a gateway's loop shares with its peer threads. Thread-safe.
#pragma once

#include <array>
#include <condition_variable>
#include <mutex>

#include "api/core.h"
#include "gateway/peers/peer_link.h"
#include "gateway/protocol/config.h"
#include "protocol/credit_sender.h"
#include "protocol/messages.h"

namespace casbook::gateway {

class SharedPeerState {
 public:
  using Clock = std::chrono::steady_clock;
  // The mover's thread number. Every other thread has the number of its group.
  static constexpr uint32_t kMover = 0;

  // The payments to one other group that are under way.
  struct Destination {
    sharding::CreditSender::Backlog backlog;  // as last counted by its thread
    uint64_t begun_cells = 0;  // the cells of crossings that the loop has begun since
  };

  struct State {
    PeerAccess access;
    uint64_t access_number = 0;  // grows when the access is loaded again
    std::array<Destination, kGroupsMax + 1> destinations;
    uint32_t other_groups = 0;
    uint64_t slots_to_move = 0;
    std::shared_ptr<api::Core> core;                 // null while the book's file is being replaced
    std::shared_ptr<const sharding::Layout> wanted;  // as last read from etcd
    bool has_read_etcd = false;
    std::optional<Clock::time_point> founded_at;  // when this gateway saw the first layout appear
    Clock::time_point moves_paused_until, crossings_paused_until;
    std::array<std::optional<Endpoint>, kGroupsMax + 1> leaders;
    std::string move_trouble;
    bool is_stopping = false;
  };

  // Calls `use` with the state under the mutex, and returns its result.
  template <class Use>
  auto with(Use use) {
    const std::lock_guard lock(mutex_);
    return use(state_);
  }

  // A group is down once the attempts to reach it have failed for a second.
  bool is_down(uint32_t group) const { return (down_groups_.load_relaxed() >> group & 1) != 0; }
  bool is_any_down() const { return down_groups_.load_relaxed() != 0; }
  void set_down(uint32_t group, bool is_down);
  // Fails with group_unavailable if the group is down, and with book_full if the payments to it
  // have taken their share of a table of holds with that capacity.
  Result<void> admit_crossing(uint32_t group, uint64_t holds_max);
  void note_crossing(uint32_t group, uint32_t cells);

  struct Figures {
    uint64_t crossings = 0;
    int64_t oldest_crossing_seconds = 0;
    int unavailable = 0;
    uint64_t slots_to_move = 0;
    bool is_move_failing = false;
  };
  Figures read_figures();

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
  base::AtomicU64 down_groups_{};  // a bit for each; written under the mutex
  std::array<std::condition_variable, kGroupsMax + 1> wakeups_;
  std::array<bool, kGroupsMax + 1> is_woken_{};
};

Error group_unavailable(uint32_t group);

}  // namespace casbook::gateway
