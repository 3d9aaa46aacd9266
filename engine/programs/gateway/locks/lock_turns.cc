#include "gateway/locks/lock_turns.h"

#include "gateway/commands/client.h"

namespace casbook::gateway {

LockTurns::LockTurns(Loop& loop) : forwarder_(loop), wake_(loop, this, uv_async_init, nullptr) {}

LockTurns::~LockTurns() {
  CASBOOK_ASSERT(waiting_.empty());
  {
    const std::lock_guard lock(mutex_);
    must_stop_ = true;
  }
  changed_.notify_one();
  if (event_) arena::notify(*event_);
  if (relay_.joinable()) relay_.join();
}

std::shared_ptr<LockTurn> LockTurns::share(LockTurn turn) {
  const auto leave = [this](LockTurn* wait) {
    const std::unique_ptr<LockTurn> owned(wait);
    if (waiting_.erase(wait->id) != 0) turns_.leave(wait->id);
    if (wait->is_due && !wait->is_passed_on) turns_.end_turn(wait->lease, wait->arrival);
  };
  return {new LockTurn(std::move(turn)), leave};
}

std::shared_ptr<LockTurn> LockTurns::resume(Client& client, const std::string& lease,
                                            lease::Arrival arrival) {
  return share({.client = client, .lease = lease, .arrival = arrival, .is_due = true});
}

std::shared_ptr<LockTurn> LockTurns::join(const BookFile& file, Client& client,
                                          const lease::WaitOptions& terms) {
  std::shared_ptr<LockTurn> wait = share({client, terms.name});
  wait->id = turns_.join(file.share_core(), file.session_slot(), terms);
  waiting_.emplace(wait->id, wait.get());
  return wait;
}

void LockTurns::advance(const BookFile* file) {
  if (turns_.core() && (!file || &file->core() != turns_.core().get())) turns_.reset();
  forwarder_.advance(file);
  for (const lease::EndedWait& turn : turns_.advance()) {
    const auto found = waiting_.extract(turn.id);
    if (!found) continue;
    LockTurn& wait = *found.mapped();
    wait.arrival = turn.arrival;
    wait.is_due = true;
    wait.client.wake();
  }
}

std::optional<uint64_t> LockTurns::arrange_wake(BookFile* file) {
  constexpr int64_t kSendPauseNs = 10 * base::kNsPerMs;
  if (auto event = turns_.share_event(); event != event_) {
    std::unique_lock lock(mutex_);
    event_.swap(event);
    lock.unlock();
    changed_.notify_one();
    if (event) arena::notify(*event);
    if (!relay_.joinable()) relay_ = std::thread([this] { relay_event(); });
  }
  forwarder_.arrange_wake(file);
  const bool must_send = !forwarder_.caller().has_only_sent_hints();
  const int64_t due_ns = turns_.due_ns();
  if (due_ns == INT64_MAX && !must_send) return std::nullopt;
  const int64_t left_ns = std::max<int64_t>(due_ns - base::monotonic_ns(), 0);
  return (std::min(left_ns, must_send ? kSendPauseNs : INT64_MAX) + base::kNsPerMs - 1) /
         base::kNsPerMs;
}

// It announces itself before it wakes the loop, so the loop misses no later notification.
void LockTurns::relay_event() {
  constexpr int64_t kSleepNsMax = 1000 * base::kNsPerMs;
  for (std::unique_lock lock(mutex_);; lock.lock()) {
    changed_.wait(lock, [this] { return event_ || must_stop_; });
    if (must_stop_) return;
    const std::shared_ptr<arena::EventLine> event = event_;
    const uint64_t sequence = arena::prepare_wait(*event);
    lock.unlock();
    uv_async_send(wake_.get());
    arena::wait(*event, sequence, base::monotonic_ns() + kSleepNsMax);
  }
}

}  // namespace casbook::gateway
