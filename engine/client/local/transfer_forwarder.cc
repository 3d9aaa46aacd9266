#include "client/local/transfer_forwarder.h"

#include <sys/eventfd.h>

#include "client/local/forwarded_batch.h"
#include "log/log_reader.h"

namespace casbook::client {

namespace {

// The leader has to answer these within a round's timeout, even if each needs its disk.
constexpr size_t kUnansweredTransfersMax = 2 * service::kBatchTransfersMax;
// While the thread polls its connection, it notices this late that earlier answers have been
// applied.
constexpr std::chrono::milliseconds kAppliedPollPeriod{2};

arena::EventLine& applied_event_of(const api::Core& core) {
  return core.store.own_event(arena::kDurableEvent);
}

}  // namespace

// --- the callers' side ---

Result<void> TransferForwarder::start_thread() {
  if (thread_.joinable()) return {};
  if (!wake_event_.is_open()) wake_event_ = arena::make_event();
  if (!wake_event_.is_open()) return arena::os_error(errno, "create", "an eventfd");
  return start_loop(thread_, "casbook-forward", [this] { return run_turn(); });
}

void TransferForwarder::stop() {
  Lock lock(mutex_);
  must_stop_ = true;
  wake(lock);
  if (thread_.joinable()) thread_.join();
  lock.lock();

  waiting_.clear();
  sent_.clear();
}

ForwardedBatch* TransferForwarder::find_open() {
  return waiting_.empty() || waiting_.back().is_full() ? nullptr : &waiting_.back();
}

// It returns false, and so does try_keep() until the next add().
bool TransferForwarder::stop_keeping() {
  is_on_follower_.store_relaxed(false);
  return false;
}

// At `memory`, the dispatcher has not made room for the outcome yet.
bool TransferForwarder::try_keep(const Backend::Submission& sent) {
  if (!is_on_follower_.load_relaxed() || level_ == Level::memory || !TransferRun::can_keep(sent))
    return false;
  Lock lock(mutex_);
  if (keeps_none_) return false;
  ForwardedBatch* batch = find_open();
  if (!batch) {
    // In any other role, the book leads or lags, and its last position would be a stale stamp.
    const FilePtr file = attached_.known_file();
    if (!file || api::role_of(*file->core) != arena::ReplicaRole::following) return stop_keeping();
    const Position stamp = log::last_position(file->core->store);
    if (file->core->has_moved()) return stop_keeping();
    batch = &waiting_.emplace_back(file, stamp);
  }
  const bool is_kept = batch->try_keep(sent);
  wake_if_due(lock);
  return is_kept;
}

void TransferForwarder::return_kept(bool is_last) {
  const std::lock_guard lock(mutex_);
  keeps_none_ |= is_last;
  for (Batches* batches : {&sent_, &waiting_})
    for (ForwardedBatch& batch : *batches) batch.return_kept(*listener_);
}

Result<void> TransferForwarder::add(const RequestPtr& request, const FilePtr& file,
                                    Position stamp_min) {
  Lock lock(mutex_);
  if (must_stop_) return {};
  if (auto started = start_thread(); !started) return started;
  const Position stamp = request->stamp;
  is_on_follower_.store_relaxed(true);
  ForwardedBatch* const open = find_open();
  const bool fits =
      open && open->file() == file && stamp_min <= open->stamp() && open->stamp() <= stamp;
  (fits ? *open : waiting_.emplace_back(file, stamp)).add(request);
  wake_if_due(lock);
  return {};
}

// The caller judges its calls by one book, and the next file may belong to another.
bool TransferForwarder::may_send_next() const {
  if (waiting_.empty() || (!sent_.empty() && sent_.front().file() != waiting_.front().file()))
    return false;
  const bool can_grow = waiting_.size() == 1 && !waiting_.front().is_full();
  return can_grow ? unanswered_count_ == 0 : unanswered_count_ < kUnansweredTransfersMax;
}

// These two unlock.
void TransferForwarder::wake_if_due(Lock& lock) { may_send_next() ? wake(lock) : lock.unlock(); }

void TransferForwarder::wake(Lock& lock) {
  const bool was_asleep = std::exchange(is_asleep_, false);
  const auto core = std::move(sleeping_in_);
  lock.unlock();
  if (core)
    arena::notify(applied_event_of(*core));
  else if (was_asleep)
    eventfd_write(wake_event_.fd(), 1);
}

// --- the thread ---

void TransferForwarder::count_unanswered() {
  unanswered_count_ = 0;
  for (const ForwardedBatch& batch : sent_)
    if (batch.call().lacks_answer()) unanswered_count_ += batch.size();
}

void TransferForwarder::submit_waiting() {
  const int64_t now_ns = base::monotonic_ns();
  for (Batches* batches : {&sent_, &waiting_})
    for (ForwardedBatch& batch : *batches)
      if (batch.due_ns() <= now_ns) batch.return_kept(*listener_);
  while (may_send_next() || (!waiting_.empty() && waiting_.front().has_expired(now_ns))) {
    ForwardedBatch& batch = waiting_.front();
    batch.submit(caller_, now_ns);

    unanswered_count_ += batch.size();
    sent_.splice(sent_.end(), waiting_, waiting_.begin());
  }
}

void TransferForwarder::finish(Batches::iterator batch) {
  batch->read_outcomes();
  Batches done;
  Lock lock(mutex_);
  batch->complete_kept(*listener_);
  done.splice(done.end(), sent_, batch);

  lock.unlock();
  backend_.start(batch->finish_requests());
}

bool TransferForwarder::run_turn() {
  Lock lock(mutex_);
  is_asleep_ = false;
  sleeping_in_.reset();
  if (must_stop_) return false;
  submit_waiting();
  lock.unlock();
  std::shared_ptr<api::Core> core;
  if (!sent_.empty()) {
    core = BookAccess::core_of(sent_.front().file()->named);
    caller_.advance(core.get());
  }
  for (auto next = sent_.begin(); next != sent_.end();)
    if (const auto batch = next++; batch->call().is_done()) finish(batch);
  if (sent_.empty()) core.reset();
  sleep(core);
  return true;
}

void TransferForwarder::sleep(const std::shared_ptr<api::Core>& core) {
  auto [time, position, line] =
      core ? caller_.plan_pause(*core) : api::Caller::Pause{std::chrono::hours(1), {}, {-1}};
  const uint64_t ticket = position ? arena::prepare_wait(applied_event_of(*core)) : 0;
  Lock lock(mutex_);
  count_unanswered();
  if (must_stop_ || may_send_next()) return;
  is_asleep_ = true;
  if (position) sleeping_in_ = core;
  lock.unlock();
  if (position) {
    if (position->lsn() <= log::durable_position(core->store).lsn()) return;
    // This host may have become the leader, whose daemon syncs on demand.
    if (core->store.is_leading()) arena::notify(core->store.own_event(arena::kDemandEvent));
    arena::wait(applied_event_of(*core), ticket, api::deadline_after(time));
    return;
  }
  if (caller_.awaited_position()) time = std::min(time, kAppliedPollPeriod);
  std::array<pollfd, 2> sources{{{wake_event_.fd(), POLLIN, 0}, line}};
  poll(sources.data(), sources.size(), static_cast<int>(time.count()));
  if (eventfd_t wakes = 0; sources[0].revents != 0) eventfd_read(wake_event_.fd(), &wakes);
}

}  // namespace casbook::client
