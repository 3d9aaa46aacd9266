#include "api/renewer.h"

#include <condition_variable>
#include <map>

#include <unistd.h>

#include "api/session_impl.h"
#include "arena/life_lock.h"
#include "base/quiet_thread.h"

namespace casbook::api {

class Renewer {
 public:
  static Result<std::shared_ptr<Renewer>> share();
  ~Renewer();

  Result<std::shared_ptr<RenewalLine>> share_line(Book& book);
  void add(Renewal& renewal);
  void remove(Renewal& renewal);

 private:
  // Not base::monotonic_ns(), because the thread sleeps by the kernel's clock.
  static int64_t now_ns() { return std::chrono::steady_clock::now().time_since_epoch().count(); }
  void run();
  void tend_due(std::unique_lock<std::mutex>& lock);
  bool advance_callers();

  std::thread thread_;
  std::mutex mutex_;
  std::condition_variable added_;
  std::condition_variable tended_;
  std::map<const BookAccess::Impl*, std::weak_ptr<RenewalLine>> lines_;
  std::list<Renewal*> renewals_;
  const Renewal* running_ = nullptr;
  int64_t wake_ns_ = 0;
  bool must_end_ = false;
};

Result<std::shared_ptr<Renewer>> Renewer::share() {
  struct Current {
    std::mutex mutex;
    pid_t pid = 0;
    std::weak_ptr<Renewer> renewer;
  };
  const arena::ForkPause no_fork;  // A child must not inherit the mutex while it is locked.
  static auto* const current = new Current;  // A lease may outlive the static objects.
  const std::lock_guard lock(current->mutex);
  auto renewer = current->pid == getpid() ? current->renewer.lock() : nullptr;
  if (renewer) return renewer;
  renewer = std::make_shared<Renewer>();
  const auto work = [self = renewer.get()] { self->run(); };
  if (auto started = base::start_quiet_thread(renewer->thread_, "casbook-renew", work); !started)
    return started.error();
  current->pid = getpid();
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

Result<std::shared_ptr<RenewalLine>> Renewer::share_line(Book& book) {
  std::shared_ptr<RenewalLine> line;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(lines_, [](const auto& entry) { return entry.second.expired(); });
    std::weak_ptr<RenewalLine>& known = lines_[&BookAccess::impl_of(book)];
    line = known.lock();
    if (!line) known = line = std::make_shared<RenewalLine>();
  }
  const std::lock_guard lock(line->mutex);
  if (line->session) return line;
  auto session = book.open_session();
  if (!session) return session.error();
  SessionAccess::impl_of(*session).resize_wait = {};
  line->session = std::move(*session);
  return line;
}

void Renewer::add(Renewal& renewal) {
  const std::lock_guard lock(mutex_);
  renewal.due_ns_ = now_ns() + renewal.pause_ns_;
  renewal.place_ = renewals_.insert(renewals_.end(), &renewal);
  if (renewal.due_ns_ < wake_ns_) added_.notify_one();
}

void Renewer::remove(Renewal& renewal) {
  std::unique_lock lock(mutex_);
  tended_.wait(lock, [&] { return running_ != &renewal; });
  renewals_.erase(*std::exchange(renewal.place_, std::nullopt));
}

// Each round visits all leases, so it also tends those that are nearly due. Leases with the same
// pause then share their rounds.
void Renewer::tend_due(std::unique_lock<std::mutex>& lock) {
  constexpr int64_t kIdleNs = 1000 * base::kNsPerMs;
  const int64_t begun_ns = now_ns();
  wake_ns_ = begun_ns + kIdleNs;
  for (Renewal* const renewal : renewals_) {
    if (renewal->due_ns_ - renewal->pause_ns_ / 2 <= begun_ns) {
      running_ = renewal;
      lock.unlock();
      const bool goes_on = renewal->tend_();
      lock.lock();
      running_ = nullptr;
      tended_.notify_all();
      renewal->due_ns_ = goes_on ? begun_ns + renewal->pause_ns_ : INT64_MAX;
    }
    wake_ns_ = std::min(wake_ns_, renewal->due_ns_);
  }
}

// Sends and receives the forwarded renewals. Returns whether some are still under way.
bool Renewer::advance_callers() {
  std::vector<RenewalLine*> lines;
  for (const Renewal* const renewal : renewals_)
    if (std::ranges::count(lines, renewal->line()) == 0) lines.push_back(renewal->line());
  bool is_busy = false;
  for (RenewalLine* const line : lines) {
    const std::lock_guard lock(line->mutex);
    if (line->caller.is_idle()) continue;
    line->caller.advance(SessionAccess::impl_of(*line->session).book->share().get());
    is_busy |= !line->caller.is_idle();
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
  CASBOOK_ASSERT(!line_);
  auto renewer = Renewer::share();
  auto line = renewer ? (*renewer)->share_line(book) : renewer.error();
  if (!line) return line.error();
  renewer_ = std::move(*renewer);
  line_ = std::move(*line);
  return {};
}

void Renewal::start(std::chrono::nanoseconds pause, std::function<bool()> tend) {
  CASBOOK_ASSERT(line_ && !place_);
  pause_ns_ = pause.count();
  tend_ = std::move(tend);
  renewer_->add(*this);
}

void Renewal::stop() {
  if (place_) renewer_->remove(*this);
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
