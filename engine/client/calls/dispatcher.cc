#include "client/calls/dispatcher.h"

#include <sys/eventfd.h>

#include "base/clock.h"
#include "client/calls/capture_debit.h"
#include "client/calls/job_leases.h"
#include "client/calls/resolution.h"
#include "service/requests/validation.h"

namespace casbook::client {

namespace {

// For this long, an invalid transfer waits to learn whether its ID has been paid.
constexpr int64_t kDefectLookupNs = 5000 * base::kNsPerMs;
// A grant must become durable, so even a lock that does not wait gets this long.
constexpr std::chrono::milliseconds kLockTimeMin{1000};
// The answer to a wait that has run out may take this long.
constexpr std::chrono::milliseconds kLockAnswerTime{100};

}  // namespace

void Dispatcher::Alarm::ring(HoldingPtr orphan, bool is_for_loss) {
  const std::lock_guard lock(mutex);
  if (orphan) orphans.push_back(std::move(orphan));
  has_loss |= is_for_loss;
  has_rung = true;
  rung.notify_one();
}

Dispatcher::Dispatcher(std::unique_ptr<Backend> backend, const ClientOptions& options,
                       JobFences fences)
    : options_(options),
      job_fences_(std::move(fences)),
      backend_(std::move(backend)),
      event_(arena::make_event()),
      queue_([alarm = alarm_, mark = mark_](const HoldingPtr& lease) {
        if (!mark.is_forked()) alarm->ring(lease);
      }) {}

Result<std::unique_ptr<Dispatcher>> Dispatcher::start(std::unique_ptr<Backend> backend,
                                                      const ClientOptions& options,
                                                      JobFences fences) {
  CASBOOK_ASSERT(backend != nullptr);
  std::unique_ptr<Dispatcher> made(new Dispatcher(std::move(backend), options, std::move(fences)));
  if (!made->event_.is_open()) return arena::os_error(errno, "create", "an eventfd");
  auto started =
      start_loop(made->timer_, "casbook-timer", [&self = *made] { return self.run_timer(); });
  if (started) started = made->backend_->start_threads(*made);
  if (!started) return started.error();
  return made;
}

Result<std::unique_ptr<Dispatcher>> Dispatcher::reopen() const {
  auto backend = backend_->reopen(options_);
  return backend ? start(std::move(*backend), options_, job_fences_) : backend.error();
}

// Progress: a failed exchange means that another thread has counted.
bool Dispatcher::try_count_uncollected(int64_t change, int64_t limit) {
  // [uncollected] The count orders nothing.
  for (int64_t seen = uncollected_.load_acquire(); seen < limit; seen = uncollected_.load_relaxed())
    if (uncollected_.cas_acq_rel(seen, seen + change)) return true;  // [uncollected]
  return false;
}

std::optional<AnyRequest> Dispatcher::guard_by_job(const AnyRequest& request) const {
  if (!job_fences_ || job_fences_->empty()) return std::nullopt;
  return with_job_fences(request, *job_fences_);
}

std::chrono::milliseconds Dispatcher::choose_timeout(const AnyRequest& request,
                                                     Timeout timeout) const {
  const auto* const lock = std::get_if<AcquireLock>(&request);
  if (timeout || !lock) return timeout.value_or(options_.timeout);
  return std::max(kLockAnswerTime, kLockTimeMin - std::max(lock->wait, {}));
}

Result<void> Dispatcher::check_call(const Backend::Submission& sent) const {
  if (is_forked()) return Code::forked;
  if (is_closed()) return client_closed();
  if (!job_fences_ && !transfers_of(sent.request).empty()) return job_fences_.error();
  if (job_fences_ && !job_fences_->empty() && is_bare_void(sent.request))
    return refuse_bare_void("Give it one, or remove CASBOOK_LEASE_TOKEN from the environment");
  if (sent.timeout.count() <= 0) return check_timeout(sent.timeout);
  const auto* const release = std::get_if<ReleaseLease>(&sent.request);
  return release ? check_own(release->lease) : Result<void>();
}

Result<void> Dispatcher::check_own(const HeldLease& lease) const {
  if (Holding::of(lease)->backend() == backend_->number()) return {};
  return base::bad_argument("lease: expected a lease of this client");
}

Ended Dispatcher::commit_directly(Backend::Submission& sent) {
  return lacks_debit(sent.request) ? std::nullopt : backend_->commit_directly(sent);
}

// Makes the request for the slow path. An invalid transfer may be the resend of one that was paid.
Ended Dispatcher::prepare(Backend::Submission& sent) {
  const auto sound =
      sent.begun && sent.begun->last.result ? Result<void>() : check_request(sent.request);
  if (!sound && !find_floor_key(sent.request))
    return Resolved<AnyAnswer>{sound.error(), Resolution::declined};
  if (!sent.begun || !sound)
    sent.begun = std::make_shared<Request>(sent.request, sent.timeout, base::monotonic_ns());
  Request& request = *sent.begun;
  request.tag = sent.tag;
  if (!sound) {
    request.refusal = request.defect = sound.error();
    request.deadline_ns = std::min(request.deadline_ns, request.began_ns + kDefectLookupNs);
  }
  return std::nullopt;
}

Resolved<AnyAnswer> Dispatcher::call(const AnyRequest& request, Timeout timeout,
                                     const std::stop_token& stop) {
  const auto guarded = guard_by_job(request);
  Backend::Submission sent{guarded ? *guarded : request, choose_timeout(request, timeout),
                           std::nullopt};
  if (auto allowed = check_call(sent); !allowed) return unresolved(allowed.error());
  if (stop.stop_requested() && !is_one_of<ReleaseLease>(request))
    return unresolved({Code::wait_cancelled});
  backend_->commit_kept();
  if (Ended ended = commit_directly(sent)) return std::move(*ended);
  if (Ended ended = prepare(sent)) return std::move(*ended);
  Request::Waiter& waiter = *(sent.begun->waiter = std::make_unique<Request::Waiter>());
  sent.begun->blocked_thread = std::this_thread::get_id();
  adopt(sent.begun);
  const std::stop_callback on_stop(stop, [&] {
    Lock lock(mutex_);
    queue_.cancel(sent.begun, {Code::wait_cancelled}, base::monotonic_ns());
    publish(lock);
  });
  Lock lock(waiter.mutex);
  waiter.woken.wait(lock, [&] { return waiter.is_woken; });
  return *std::exchange(sent.begun->outcome, std::nullopt);
}

Ended Dispatcher::submit(const AnyRequest& request, uint64_t tag, Timeout timeout) {
  const auto guarded = guard_by_job(request);
  Backend::Submission sent{guarded ? *guarded : request, choose_timeout(request, timeout), tag};
  if (auto allowed = check_call(sent); !allowed) return unresolved(allowed.error());
  // At `memory`, a transfer that ends at once needs no room.
  const bool is_immediate = options_.level == Level::memory && backend_->commits_here();
  if (is_immediate)
    if (Ended ended = commit_directly(sent)) return ended;
  // A lease whose release were refused would be renewed for ever. A lock would only ask again.
  const bool needs_room = !is_one_of<ReleaseLease, AcquireLock>(request);
  if (!try_count_uncollected(1, needs_room ? options_.queue : INT64_MAX))
    return unresolved(base::error_of(Code::backpressure, "the client's queue is full"));
  const auto uncount = [](Dispatcher* self) { self->try_count_uncollected(-1); };
  std::unique_ptr<Dispatcher, decltype(uncount)> room(this);
  if (!is_immediate)
    if (Ended ended = commit_directly(sent)) return ended;
  if (!sent.is_kept) {
    backend_->commit_kept();
    if (Ended ended = prepare(sent)) return ended;
    Lock lock(mutex_);
    if (is_closed()) return unresolved(client_closed());
    queue_.admit(sent.begun, sent.begun->began_ns);
    Ended at_once = std::exchange(sent.begun->outcome, std::nullopt);  // as after a re-entry
    if (at_once) sent.begun->tag.reset();
    publish(lock);
    if (at_once) return at_once;
  }
  (void)room.release();  // NOLINT(bugprone-unused-return-value): collect() frees the room
  return std::nullopt;
}

void Dispatcher::adopt(const RequestPtr& request) {
  Lock lock(mutex_);
  queue_.admit(request, request->began_ns);
  publish(lock);
}

Ended Dispatcher::submit_loss_wait(const HeldLease& lease, uint64_t tag) {
  if (is_forked()) return unresolved({Code::forked});
  if (auto own = check_own(lease); !own) return unresolved(own.error());
  Holding& holding = *Holding::of(lease);
  const std::stop_token lost = holding.signal().lost();
  holding.watch();
  if (has_ended(holding.status().state) || lost.stop_requested())
    return Resolved<AnyAnswer>{AnyAnswer(Done{}), Resolution::paid};
  const auto request = std::make_shared<Request>(ReleaseLease{lease}, kLeaseTtlMax, 0);
  request->tag = tag;
  const std::lock_guard lock(mutex_);
  if (is_closed()) return Resolved<AnyAnswer>{AnyAnswer(Done{}), Resolution::paid};
  loss_waits_.emplace_back(request, lost, [this] { alarm_->ring({}, true); });
  try_count_uncollected(1);
  return std::nullopt;
}

// The caller holds the mutex.
void Dispatcher::end_loss_waits(std::optional<uint64_t> cancelled_tag) {
  loss_waits_.remove_if([&](const LossWait& wait) {
    if (wait.is_lost.stop_requested())
      wait.request->outcome = Resolved<AnyAnswer>{AnyAnswer(Done{}), Resolution::paid};
    else if (wait.request->tag == cancelled_tag)
      wait.request->outcome = unresolved({Code::wait_cancelled});
    else
      return false;
    completed_.push_back(wait.request);
    return true;
  });
}

void Dispatcher::settle(Requests requests) {
  if (requests.empty()) return;
  Lock lock(mutex_);
  const int64_t now_ns = base::monotonic_ns();
  for (const RequestPtr& request : requests) queue_.settle(request, now_ns);
  publish(lock);
}

void Dispatcher::complete(std::span<const TaggedReceipt> receipts) {
  Lock lock(mutex_);
  receipts_.insert(receipts_.end(), receipts.begin(), receipts.end());
  publish(lock);
}

std::vector<Completed> Dispatcher::collect(std::chrono::milliseconds wait, size_t count_max) {
  if (is_forked()) return {};
  backend_->commit_kept();
  std::vector<RequestPtr> freed;  // These may own a file, and so are freed without the mutex.
  Lock lock(mutex_);
  if (wait.count() > 0)
    has_ended_.wait_for(lock, std::min(wait, kLeaseTtlMax),
                        [this] { return is_collectable() || is_closed(); });
  std::vector<Completed> outcomes;
  const size_t count = std::min(count_max, completed_.size() + receipts_.size());
  outcomes.reserve(count);
  freed.reserve(std::min(count, completed_.size()));
  for (; outcomes.size() < count && !completed_.empty(); completed_.pop_front()) {
    Request& request = *freed.emplace_back(std::move(completed_.front()));
    outcomes.push_back({*request.tag, std::move(*request.outcome)});
    request.outcome.reset();
  }
  for (; outcomes.size() < count; receipts_.pop_front())
    outcomes.push_back(
        {receipts_.front().tag, {AnyAnswer(receipts_.front().paid), Resolution::paid}});
  if (count != 0) try_count_uncollected(-static_cast<int64_t>(count));
  if (eventfd_t events = 0;
      !is_collectable() && !is_closed() && std::exchange(is_signalled_, false))
    eventfd_read(event_.fd(), &events);
  return outcomes;
}

void Dispatcher::cancel(uint64_t tag) {
  if (is_forked()) return;
  backend_->return_kept(false);
  Lock lock(mutex_);
  queue_.cancel(tag, base::monotonic_ns());
  end_loss_waits(tag);
  publish(lock);
}

void Dispatcher::publish(Lock& lock) {
  const std::vector<RequestPtr> started = queue_.take_started();
  const std::vector<RequestPtr> ended = queue_.take_ended();
  for (const RequestPtr& request : ended)
    if (request->tag) completed_.push_back(request);
  const bool must_signal = (is_collectable() || is_closed()) && !std::exchange(is_signalled_, true);
  if (must_signal) eventfd_write(event_.fd(), 1);
  const bool must_ring = queue_.next_due_ns() < timer_due_ns_;
  if (must_ring) timer_due_ns_ = 0;
  lock.unlock();
  if (must_ring) alarm_->ring();
  if (must_signal || is_closed()) has_ended_.notify_all();
  if (!ended.empty()) backend_->note_ended(ended);
  for (const RequestPtr& request : ended) {
    if (!request->waiter) continue;
    Lock woken(request->waiter->mutex);
    request->waiter->is_woken = true;
    woken.unlock();
    request->waiter->woken.notify_one();
  }
  if (!started.empty()) backend_->start(started);
}

bool Dispatcher::run_timer() {
  Lock alarm(alarm_->mutex);
  alarm_->has_rung = false;
  const auto orphans = std::exchange(alarm_->orphans, {});
  const bool has_loss = std::exchange(alarm_->has_loss, false);
  alarm.unlock();
  if (!orphans.empty()) backend_->commit_kept();  // They may guard submitted transfers.
  Lock lock(mutex_);
  const int64_t now_ns = base::monotonic_ns();
  for (const HoldingPtr& lease : orphans) queue_.release_lease(lease, now_ns);
  if (has_loss) end_loss_waits(std::nullopt);
  queue_.advance(now_ns);
  const int64_t due_ns = timer_due_ns_ = queue_.next_due_ns();
  const bool goes_on = !must_stop_;
  publish(lock);
  alarm.lock();
  const std::chrono::nanoseconds left(due_ns - base::monotonic_ns());
  alarm_->rung.wait_for(alarm, std::min<std::chrono::nanoseconds>(left, std::chrono::hours(1)),
                        [&] { return alarm_->has_rung || !goes_on; });
  return goes_on;
}

void Dispatcher::close() {
  if (is_forked()) return;
  const std::lock_guard turn(closing_);
  if (is_closed()) return;
  backend_->return_kept(true);
  Lock lock(mutex_);
  is_closed_.store_relaxed(true);
  queue_.close(base::monotonic_ns());
  end_loss_waits(std::nullopt);
  publish(lock);
  lock.lock();
  has_ended_.wait_for(lock, backend_->release_timeout(), [this] { return queue_.is_idle(); });
  lock.unlock();
  backend_->close();
  lock.lock();
  must_stop_ = true;
  lock.unlock();
  alarm_->ring();
  if (timer_.joinable()) timer_.join();
}

}  // namespace casbook::client
