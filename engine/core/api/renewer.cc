#include "api/renewer.h"

#include <bit>
#include <map>

#include "api/session_impl.h"
#include "arena/life_lock.h"
#include "base/condition.h"
#include "base/fork_mark.h"
#include "base/quiet_thread.h"

namespace casbook::api {

class Renewer {
 public:
  static Result<std::shared_ptr<Renewer>> share();
  ~Renewer();

  Result<std::shared_ptr<RenewalContext>> share_context(Book& book);
  void add(Renewal& renewal, std::chrono::nanoseconds pause);
  void hurry(Renewal& renewal);
  void remove(Renewal& renewal);

 private:
  // Not base::monotonic_ns(), because the thread sleeps by the kernel's clock.
  static int64_t now_ns() { return std::chrono::steady_clock::now().time_since_epoch().count(); }
  void schedule(Renewal& renewal, std::optional<std::chrono::nanoseconds> pause);
  void run();
  void tend_due(std::unique_lock<std::mutex>& lock);
  bool advance_callers();

  std::thread thread_;
  std::mutex mutex_;
  base::Condition added_;
  base::Condition tended_;
  std::map<const BookAccess::Impl*, std::weak_ptr<RenewalContext>> lines_;
  std::multimap<int64_t, Renewal*> renewals_;        // by the time at which each is due
  std::map<RenewalContext*, size_t> used_contexts_;  // with the number of their renewals
  const Renewal* running_ = nullptr;
  int64_t wake_ns_ = 0;
  bool must_end_ = false;
};

Result<std::shared_ptr<Renewer>> Renewer::share() {
  struct Current {
    std::mutex mutex;
    base::ForkMark mark;
    std::weak_ptr<Renewer> renewer;
  };
  const arena::ForkPause no_fork;  // A child must not inherit the mutex while it is locked.
  static auto* const current = new Current;  // A lease may outlive the static objects.
  const std::lock_guard lock(current->mutex);
  auto renewer = current->mark.is_forked() ? nullptr : current->renewer.lock();
  if (renewer) return renewer;
  renewer = std::make_shared<Renewer>();
  const auto work = [self = renewer.get()] { self->run(); };
  if (auto started = base::start_quiet_thread(renewer->thread_, "casbook-renew", work); !started)
    return started.error();
  current->mark = {};
  current->renewer = renewer;
  return renewer;
}

Renewer::~Renewer() {
  {
    const std::lock_guard lock(mutex_);
    CASBOOK_ASSERT(renewals_.empty());
    must_end_ = true;
  }
  added_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Result<std::shared_ptr<RenewalContext>> Renewer::share_context(Book& book) {
  std::shared_ptr<RenewalContext> context;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(lines_, [](const auto& entry) { return entry.second.expired(); });
    std::weak_ptr<RenewalContext>& known = lines_[&BookAccess::impl_of(book)];
    context = known.lock();
    if (!context) known = context = std::make_shared<RenewalContext>();
  }
  const std::lock_guard lock(context->mutex);
  if (context->session) return context;
  auto session = book.open_session(Level::memory);
  if (!session) return session.error();
  SessionAccess::impl_of(*session).resize_wait = {};
  context->session = std::move(*session);
  return context;
}

// The caller holds the mutex.
void Renewer::schedule(Renewal& renewal, std::optional<std::chrono::nanoseconds> pause) {
  constexpr int64_t kGridNsMax = 200 * base::kNsPerMs;
  int64_t due_ns = INT64_MAX;
  if (pause) {
    const auto grid_ns = static_cast<int64_t>(std::bit_floor(
        static_cast<uint64_t>(std::clamp<int64_t>(pause->count() / 4, 1, kGridNsMax))));
    due_ns = (now_ns() + pause->count() + grid_ns - 1) / grid_ns * grid_ns;
  }
  if (renewal.place_) renewals_.erase(*renewal.place_);
  renewal.place_ = renewals_.emplace(due_ns, &renewal);
  if (due_ns < wake_ns_) added_.notify_one();
}

void Renewer::add(Renewal& renewal, std::chrono::nanoseconds pause) {
  const std::lock_guard lock(mutex_);
  schedule(renewal, pause);
  ++used_contexts_[renewal.context()];
}

void Renewer::hurry(Renewal& renewal) {
  std::unique_lock lock(mutex_);
  tended_.wait(lock, [&] { return running_ != &renewal; });
  if (renewal.place_) schedule(renewal, std::chrono::nanoseconds(0));
}

void Renewer::remove(Renewal& renewal) {
  std::unique_lock lock(mutex_);
  tended_.wait(lock, [&] { return running_ != &renewal; });
  if (!renewal.place_) return;
  renewals_.erase(*std::exchange(renewal.place_, std::nullopt));
  if (--used_contexts_[renewal.context()] == 0) used_contexts_.erase(renewal.context());
}

void Renewer::tend_due(std::unique_lock<std::mutex>& lock) {
  constexpr int64_t kIdleNs = 1000 * base::kNsPerMs;
  const int64_t begun_ns = now_ns();
  wake_ns_ = 0;
  // Progress: each renewal is due later afterwards.
  while (!renewals_.empty() && renewals_.begin()->first < begun_ns) {
    Renewal& renewal = *renewals_.begin()->second;
    running_ = &renewal;
    lock.unlock();
    const auto pause = renewal.tend_();
    lock.lock();
    running_ = nullptr;
    tended_.notify_all();
    schedule(renewal, pause);
  }
  wake_ns_ = std::min(begun_ns + kIdleNs, renewals_.empty() ? INT64_MAX : renewals_.begin()->first);
}

// Sends and receives the forwarded renewals. Returns whether some are still under way.
bool Renewer::advance_callers() {
  bool is_busy = false;
  for (const auto& [context, count] : used_contexts_) {
    const std::lock_guard lock(context->mutex);
    if (context->caller.is_idle()) continue;
    context->caller.advance(SessionAccess::impl_of(*context->session).book->share().get());
    is_busy |= !context->caller.is_idle();
  }
  return is_busy;
}

void Renewer::run() {
  constexpr int64_t kAnswerPollNs = 2 * base::kNsPerMs;
  constexpr int64_t kRestNsMin = 50'000;
  for (std::unique_lock lock(mutex_); !must_end_;) {
    tend_due(lock);
    if (advance_callers()) wake_ns_ = std::min(wake_ns_, now_ns() + kAnswerPollNs);
    added_.wait_for(lock, std::chrono::nanoseconds(std::max(wake_ns_ - now_ns(), kRestNsMin)));
  }
}

Result<void> Renewal::open(Book& book) {
  CASBOOK_ASSERT(!context_);
  auto renewer = Renewer::share();
  auto context = renewer ? (*renewer)->share_context(book) : renewer.error();
  if (!context) return context.error();
  renewer_ = std::move(*renewer);
  context_ = std::move(*context);
  return {};
}

void Renewal::start(std::chrono::nanoseconds pause, Tend tend) {
  CASBOOK_ASSERT(context_ && !tend_);
  tend_ = std::move(tend);
  renewer_->add(*this, pause);
}

void Renewal::hurry() {
  if (tend_) renewer_->hurry(*this);
}

void Renewal::stop() {
  if (tend_) renewer_->remove(*this);
}

void CallbackQueue::post(std::function<void()> callback) {
  std::unique_lock lock(mutex_);
  callbacks_.push_back(std::move(callback));
  if (callbacks_.size() > 1) return;
  drain();
  if (base::start_quiet_thread(thread_, "casbook-notify", [this] { run(); })) return;
  // It is better to delay renewals than to hide the loss of a lease.
  lock.unlock();
  run();
}

void CallbackQueue::drain() {
  if (thread_.joinable()) thread_.join();
}

void CallbackQueue::run() {
  for (std::unique_lock lock(mutex_); !callbacks_.empty(); callbacks_.pop_front()) {
    const std::function<void()>& callback = callbacks_.front();
    lock.unlock();
    callback();
    lock.lock();
  }
}

}  // namespace casbook::api
