#include "client/local/turn_watcher.h"

#include <poll.h>
#include <sys/eventfd.h>

#include "support/stored_key.h"

namespace casbook::client {

bool TurnWatcher::try_add(const RequestPtr& request) {
  const auto& claim = std::get<AcquireLease>(request->asked);
  const std::string lease = lease_name_of_lock(claim.name);
  const FilePtr file = attached_.known_file();
  if (!file) return false;
  uint32_t session = 0;
  if (const auto taken = attached_.take_session(file))
    session = SessionAccess::impl_of(*taken->pooled->session).place->writer.session();
  else
    return false;
  const std::lock_guard lock(mutex_);
  if (must_stop_ || request->is_abandoned()) return false;
  if (!wake_.is_open()) wake_ = arena::make_event();
  if (!wake_.is_open()) return false;
  if (!thread_.joinable() && !start_loop(thread_, "casbook-turns", [this] { return run_turn(); }))
    return false;
  const uint64_t id = turns_.join(file->core, session, {lease, request->arrival, claim.permits});
  waiting_.emplace(id, request);
  ids_.emplace(request.get(), id);
  deadlines_.emplace(request->wait_until_ns, id);
  take_turns();
  if (!turns_.queues() || &turns_.queues()->event() != event_ ||
      request->wait_until_ns < sleeps_until_ns_)
    wake();
  return true;
}

void TurnWatcher::remove(const RequestPtr& request) {
  const std::lock_guard lock(mutex_);
  const auto found = ids_.find(request.get());
  if (found == ids_.end()) return;
  const uint64_t id = found->second;
  make_due(id, turns_.leave(id));
  wake();
}

void TurnWatcher::end_turn(const Request& request) {
  const std::lock_guard lock(mutex_);
  turns_.end_turn(lease_name_of_lock(std::get<AcquireLease>(request.asked).name), request.arrival);
  turns_.queues() ? take_turns() : wake();
}

void TurnWatcher::stop() {
  Lock lock(mutex_);
  must_stop_ = true;
  wake();
  lock.unlock();
  if (thread_.joinable()) thread_.join();
  lock.lock();
  const auto core = turns_.core();
  turns_.reset();
  caller_.advance(core.get());  // sends the cancellations and the ends of turns
  waiting_.clear();
  ids_.clear();
  due_.clear();
}

void TurnWatcher::make_due(uint64_t id, lease::Arrival arrival) {
  const auto wait = waiting_.extract(id);
  if (!wait) return;
  const RequestPtr& request = wait.mapped();
  ids_.erase(request.get());
  deadlines_.erase({request->wait_until_ns, id});
  request->arrival = arrival;
  request->step = Step::lease;
  due_.push_back(request);
}

void TurnWatcher::take_turns() {
  for (const lease::EndedWait& turn : turns_.advance()) make_due(turn.id, turn.arrival);
  if (!due_.empty()) wake();
}

void TurnWatcher::wake() {
  if (std::exchange(sleeps_until_ns_, 0) == 0) return;
  event_ ? void(arena::notify(*event_)) : void(eventfd_write(wake_.fd(), 1));
}

bool TurnWatcher::run_turn() {
  Lock lock(mutex_);
  if (must_stop_) return false;
  while (!deadlines_.empty() && deadlines_.begin()->first <= base::monotonic_ns()) {
    const uint64_t id = deadlines_.begin()->second;
    make_due(id, turns_.leave(id));
  }
  if (!caller_.is_idle()) caller_.advance(turns_.core().get());
  take_turns();
  const std::vector<RequestPtr> due = std::exchange(due_, {});
  if (due.empty()) sleep(lock);
  lock.unlock();
  for (const RequestPtr& request : due) backend_.start({&request, 1});
  return true;
}

void TurnWatcher::sleep(Lock& lock) {
  constexpr int64_t kSendPauseNs = 10 * base::kNsPerMs;
  const int64_t now_ns = base::monotonic_ns();
  int64_t until_ns =
      std::min(turns_.due_ns(), deadlines_.empty() ? kNever : deadlines_.begin()->first);
  if (!caller_.has_only_sent_hints()) until_ns = std::min(until_ns, now_ns + kSendPauseNs);
  if (until_ns <= now_ns) return;
  const std::shared_ptr<arena::EventLine> event = turns_.share_event();
  const uint64_t sequence = event ? turns_.queues()->sequence() : 0;
  pollfd readable[] = {{wake_.fd(), POLLIN, 0},
                       {caller_.awaits_answers() ? caller_.descriptor() : -1, POLLIN, 0}};
  event_ = event.get();
  sleeps_until_ns_ = until_ns;
  lock.unlock();
  if (event) {
    arena::wait(*event, sequence, until_ns);
  } else {
    const int64_t left_ms = std::min<int64_t>((until_ns - now_ns) / base::kNsPerMs + 1, INT32_MAX);
    eventfd_t events = 0;
    poll(readable, std::size(readable), static_cast<int>(left_ms));
    eventfd_read(wake_.fd(), &events);
  }
  lock.lock();
  sleeps_until_ns_ = 0;
}

}  // namespace casbook::client
