#include "client/calls/dispatcher.h"

#include <sys/eventfd.h>

#include "base/clock.h"
#include "base/quiet_thread.h"
#include "client/calls/resolution.h"
#include "client/calls/validation.h"

namespace casbook::client {

// Wakes one blocked caller, who then does not compete for the client's mutex.
class Doorbell {
 public:
  void ring() {
    {
      const std::lock_guard lock(mutex_);
      has_rung_ = true;
    }
    rung_.notify_one();
  }

  void await() {
    std::unique_lock lock(mutex_);
    rung_.wait(lock, [this] { return has_rung_; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable rung_;
  bool has_rung_ = false;
};

namespace {

constexpr std::chrono::seconds kLastReleasesTimeout{2};

void sleep_until(std::condition_variable& woken, std::unique_lock<std::mutex>& lock,
                 int64_t due_ns) {
  const std::chrono::nanoseconds left(due_ns - base::monotonic_ns());
  woken.wait_for(lock, std::min<std::chrono::nanoseconds>(left, std::chrono::hours(1)));
}

// The threads of the client must outlast a failed allocation.
template <class Work>
void attempt_safely(Errands errands, Work work) {
  try {
    work();
  } catch (const std::bad_alloc&) {
    for (Errand* const errand : errands) {
      errand->add_doubt(Doubt::may_run_yet, 0);
      errand->last = Try::failure({Code::no_memory});
    }
  }
}

}  // namespace

Dispatcher::Dispatcher(std::unique_ptr<Backend> backend, const ClientOptions& options)
    : options_(options),
      backend_(std::move(backend)),
      event_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  spares_.reserve(kSpareRequestsMax);
}

Result<std::unique_ptr<Dispatcher>> Dispatcher::start(std::unique_ptr<Backend> backend,
                                                      const ClientOptions& options) {
  CASBOOK_ASSERT(backend != nullptr);
  std::unique_ptr<Dispatcher> made(new Dispatcher(std::move(backend), options));
  if (!made->event_.is_open()) return arena::os_error(errno, "create", "an eventfd");
  const auto work = [self = made.get()] { self->run_timer(); };
  if (auto started = base::start_quiet_thread(made->timer_.thread, "casbook-timer", work); !started)
    return started.error();
  return made;
}

// At `memory`, most transfers need no entry in the agenda. One that is not settled here has changed
// nothing, and begins again.
Dispatcher::Ended Dispatcher::try_end_at_once(const AnyRequest& request, Timeout timeout) {
  if (is_forked()) return unresolved({Code::forked});
  if (is_closed()) return unresolved(client_closed());
  if (timeout)
    if (auto sound = check_timeout(*timeout); !sound) return unresolved(sound.error());
  const auto* const release = std::get_if<ReleaseLease>(&request);
  if (release && !Holding::of(release->lease)->is_of(*backend_))
    return unresolved(base::bad_argument("lease: expected a lease of this client"));
  if (options_.level != Level::memory || !is_one_of<Transfer, Linked>(request)) return std::nullopt;
  Try first = backend_->attempt_at_once(request, nullptr);
  if (first.end != Try::End::judged || !(first.result || first.result.error().recorded))
    return std::nullopt;
  const Resolution resolution = resolve(request, first, Doubt::may_run_yet);
  return Resolved<AnyAnswer>{std::move(first.result), resolution};
}

// Other threads use an ended request only under the mutex, or before they settle it. Their
// references may last a little longer.
RequestPtr Dispatcher::take_spare() {
  const std::lock_guard lock(mutex_);
  if (spares_.empty()) return nullptr;
  RequestPtr spare = std::move(spares_.back());
  spares_.pop_back();
  return spare.use_count() == 1 ? std::move(spare) : nullptr;
}

RequestPtr Dispatcher::make_request(const AnyRequest& request, Timeout timeout) {
  const std::chrono::milliseconds time = timeout.value_or(options_.timeout);
  RequestPtr spare = is_one_of<Transfer>(request) ? take_spare() : nullptr;
  if (!spare) return std::make_shared<OpenRequest>(AnyRequest(request), time, base::monotonic_ns());
  AnyRequest copy = std::move(spare->request);
  copy = request;  // This reuses the strings and vectors. Nothing below can throw.
  std::destroy_at(spare.get());
  std::construct_at(spare.get(), std::move(copy), time, base::monotonic_ns());
  return spare;
}

// A transfer that has succeeded has passed the checks.
void Dispatcher::make_first_attempt(OpenRequest& request) {
  if (is_one_of<Transfer, Linked>(request.request))
    request.last = backend_->attempt_at_once(request.request, &request);
  if (request.last.result) return;
  if (auto sound = check_request(request.request); !sound) request.last = {sound.error()};
}

Dispatcher::Ended Dispatcher::begin(const RequestPtr& request) {
  Lock lock(mutex_);
  if (is_closed()) return unresolved(client_closed());
  // A lease whose release were refused would be renewed for ever.
  if (request->tag && uncollected_ >= options_.queue && !is_one_of<ReleaseLease>(request->request))
    return unresolved(base::error_of(Code::backpressure, "the client's queue is full"));
  agenda_.admit(request);
  uncollected_ += request->tag.has_value();
  lock.unlock();
  attempt_safely(std::array<Errand*, 1>{request.get()}, [&] { make_first_attempt(*request); });
  lock.lock();
  Ended ended;
  try {
    if (agenda_.settle(request, base::monotonic_ns())) {
      uncollected_ -= std::exchange(request->tag, std::nullopt).has_value();
      ended = std::move(request->outcome);
    }
    publish(lock);
  } catch (const std::bad_alloc&) {
    // The exception ends the request for its caller, so collect() must not return it too.
    uncollected_ -= std::exchange(request->tag, std::nullopt).has_value();
    throw;
  }
  return ended;
}

Resolved<AnyAnswer> Dispatcher::call(const AnyRequest& request, Timeout timeout,
                                     const std::stop_token& stop) {
  if (stop.stop_requested() && !is_one_of<ReleaseLease>(request))
    return unresolved({Code::wait_cancelled});
  if (Ended ended = try_end_at_once(request, timeout)) return std::move(*ended);
  const RequestPtr open = make_request(request, timeout);
  open->bell = std::make_shared<Doorbell>();
  if (Ended ended = begin(open)) return std::move(*ended);
  const std::stop_callback on_stop(stop, [&] {
    Lock lock(mutex_);
    agenda_.cancel(open);
    publish(lock);
  });
  open->bell->await();
  return std::move(*open->outcome);
}

Dispatcher::Ended Dispatcher::submit(const AnyRequest& request, uint64_t tag, Timeout timeout) {
  Ended ended = try_end_at_once(request, timeout);
  if (!ended) {
    const RequestPtr open = make_request(request, timeout);
    open->tag = tag;
    ended = begin(open);
  }
  return ended;
}

std::vector<Completed> Dispatcher::collect(std::chrono::milliseconds wait, size_t count_max) {
  if (is_forked()) return {};
  Lock lock(mutex_);
  if (wait.count() > 0)
    has_ended_.wait_for(lock, std::min(wait, kLeaseTtlMax),
                        [this] { return !completed_.empty() || is_closed(); });
  std::vector<Completed> outcomes;
  const size_t count = std::min(count_max, completed_.size());
  outcomes.reserve(count);
  // These may own a lease or a file, and so are freed without the mutex.
  std::vector<RequestPtr> others;
  others.reserve(count);
  for (; outcomes.size() < count; completed_.pop_front()) {
    RequestPtr& request = completed_.front();
    const bool is_spare = *request->outcome && is_one_of<Transfer>(request->request) &&
                          spares_.size() < kSpareRequestsMax;
    outcomes.push_back({*request->tag, std::move(*request->outcome)});
    (is_spare ? spares_ : others).push_back(std::move(request));
  }
  uncollected_ -= count;
  if (eventfd_t events = 0; count != 0 && completed_.empty() && !is_closed())
    eventfd_read(event_.fd(), &events);
  lock.unlock();
  return outcomes;
}

void Dispatcher::cancel(uint64_t tag) {
  if (is_forked()) return;
  Lock lock(mutex_);
  agenda_.cancel(tag);
  publish(lock);
}

// If a stage's thread cannot start, the next request tries again.
void Dispatcher::publish(Lock& lock) {
  std::vector<RequestPtr> ended = agenda_.take_ended();
  const bool was_empty = completed_.empty();
  for (RequestPtr& request : ended)
    if (request->tag) completed_.push_back(std::move(request));
  const bool is_collectable = was_empty && !completed_.empty();
  if (is_collectable) eventfd_write(event_.fd(), 1);
  const auto news = agenda_.take_stages_with_news() | unstarted_;
  for (size_t i = 0; i < kStageCount && news.any(); ++i)
    if (news[i] && !must_stop_ && !workers_[i].thread.joinable())
      unstarted_[i] = !base::start_quiet_thread(workers_[i].thread, "casbook-client",
                                                [this, i] { run_stage(static_cast<Stage>(i)); });
  if (agenda_.next_sweep_ns() < timer_wake_ns_) {
    timer_wake_ns_ = 0;
    timer_.has_work.notify_one();
  }
  const bool must_notify = is_collectable || is_closed();
  lock.unlock();
  if (must_notify) has_ended_.notify_all();
  for (size_t i = 0; i < kStageCount && news.any(); ++i)
    if (news[i]) workers_[i].has_work.notify_one();
  for (const RequestPtr& request : ended)
    if (request && request->bell) request->bell->ring();
}

void Dispatcher::run_stage(Stage stage) {
  std::vector<Errand*> errands;
  for (Lock lock(mutex_); !must_stop_;) {
    std::vector<RequestPtr> batch = agenda_.take(stage, base::monotonic_ns());
    if (batch.empty()) {
      sleep_until(workers_[static_cast<size_t>(stage)].has_work, lock, agenda_.next_due_ns(stage));
      continue;
    }
    lock.unlock();
    errands.clear();
    for (const RequestPtr& request : batch) errands.push_back(request.get());
    attempt_safely(errands, [&] { run_attempts(*backend_, stage, errands); });
    lock.lock();
    const int64_t now_ns = base::monotonic_ns();
    for (RequestPtr& request : batch)
      if (agenda_.settle(request, now_ns)) request.reset();  // It can then be reused at once.
    publish(lock);
    batch.clear();
    lock.lock();
  }
}

void Dispatcher::run_timer() {
  for (Lock lock(mutex_); !must_stop_;) {
    timer_wake_ns_ = agenda_.next_sweep_ns();
    if (const int64_t now_ns = base::monotonic_ns(); now_ns >= timer_wake_ns_) {
      agenda_.sweep(now_ns);
      publish(lock);
      lock.lock();
    } else {
      sleep_until(timer_.has_work, lock, timer_wake_ns_);
    }
  }
}

void Dispatcher::close() {
  if (is_forked()) return;
  const std::lock_guard turn(closing_);
  Lock lock(mutex_);
  if (is_closed()) return;
  is_closed_.store_relaxed(true);
  eventfd_write(event_.fd(), 1);
  agenda_.close(base::monotonic_ns());
  publish(lock);
  lock.lock();
  has_ended_.wait_for(lock, kLastReleasesTimeout, [this] { return agenda_.is_idle(); });
  must_stop_ = true;
  lock.unlock();
  backend_->close();
  const auto join = [](Worker& worker) {
    worker.has_work.notify_one();
    if (worker.thread.joinable()) worker.thread.join();
  };
  std::ranges::for_each(workers_, join);
  join(timer_);
  backend_->disconnect();
  lock.lock();
  const std::vector<HeldLease> left_to_expire = agenda_.list_releasing();
  lock.unlock();
  for (const HeldLease& lease : left_to_expire) Holding::of(lease)->stop();
}

}  // namespace casbook::client
