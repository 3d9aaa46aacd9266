#include "client/remote/remote_backend.h"

#include <sys/eventfd.h>
#include <sys/mman.h>

#include <array>
#include <memory>

#include "arena/life_lock.h"
#include "arena/os_file.h"
#include "base/atomic.h"
#include "client/calls/resolution.h"
#include "client/remote/kept_runs.h"
#include "client/remote/remote_attempts.h"

namespace casbook::client {
namespace {

// When each incarnation of a book has last worked for a client, or for one that was reopened from
// it in any process. A server's idle parent and its new workers thus know what its other workers
// have seen, and do not follow a copy that has run beside the book (BookIdentity).
//
// Lock-free. An entry is claimed and its time is raised by one CAS each, so a process that dies at
// any point leaves a valid table.
class WorkingTimes {
 public:
  // The table is in memory that forked children share.
  static Result<std::shared_ptr<WorkingTimes>> create() {
    void* const page = mmap(nullptr, sizeof(WorkingTimes), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (page == MAP_FAILED) return arena::os_error(errno, "map", "a page");
    return std::shared_ptr<WorkingTimes>(new (page) WorkingTimes(),
                                         [](WorkingTimes* own) { munmap(own, sizeof *own); });
  }

  // Adds a time of the boot clock, and returns the latest one for this incarnation. If the table is
  // full, a further incarnation has only the caller's own time.
  int64_t merge(uint64_t book, int64_t worked_ns) {
    for (Entry& entry : entries_) {
      if (entry.book.load_acquire() == 0) entry.book.cas_acq_rel(0, book);  // [working-times]
      if (entry.book.load_acquire() != book) continue;                      // [working-times]
      // Progress: a failed exchange means that another client has raised the time.
      while (true) {
        const int64_t seen_ns = entry.worked_ns.load_acquire();  // [working-times]
        if (seen_ns >= worked_ns) return seen_ns;
        entry.worked_ns.cas_acq_rel(seen_ns, worked_ns);  // [working-times] It orders nothing.
      }
    }
    return worked_ns;
  }

 private:
  struct Entry {
    base::PrivateAtomic<uint64_t> book{};
    base::PrivateAtomic<int64_t> worked_ns{};
  };

  std::array<Entry, 256> entries_{};
};

constexpr std::chrono::milliseconds kGatewaySilenceMax{4000};

class RemoteBackend final : public Backend {
 public:
  RemoteBackend(GatewayUrl url, std::shared_ptr<WorkingTimes> working_times)
      : url_(std::move(url)), working_times_(std::move(working_times)) {}

  Result<void> open(Level level) {
    if (auto made = make_router(level); !made) return made;
    if (auto opened = attempts_->router().open(); !opened) return opened;
    update_known_book();
    return check_level_offered(level, attempts_->router().facts()->best_level);
  }

  Result<std::unique_ptr<Backend>> reopen(const ClientOptions& options) const override {
    auto next = std::make_unique<RemoteBackend>(url_, working_times_);
    if (auto made = next->make_router(options.level); !made) return made.error();
    next->attempts_->router().inherit(copy_known_book());
    next->update_known_book();
    return std::unique_ptr<Backend>(std::move(next));
  }

  Result<uint64_t> find_book_number() override { return attempts_->router().facts()->book; }

  Result<void> start_threads(AttemptListener& listener) override {
    kept_.set_listener(listener);
    return start_loop(thread_, "casbook-client", [&] { return run_turn(listener); });
  }

  Ended commit_directly(Submission& sent) override {
    if (kept_.keep(sent)) post([] {});
    return std::nullopt;
  }

  void return_kept(bool is_last) override { kept_.return_kept(is_last); }

  void start(Requests requests) override {
    const auto needs_attempt = [](const RequestPtr& one) { return one->step != Step::forwarded; };
    if (std::ranges::any_of(requests, needs_attempt))
      post([&] {
        std::ranges::copy_if(requests, std::back_inserter(inbox_.started), needs_attempt);
      });
  }

  void note_ended(Requests requests) override {
    // A request that the loop itself has ended has got its reply, unless its owner has re-entered.
    const auto may_wait = [](const RequestPtr& one) {
      const auto* const claim = std::get_if<AcquireLease>(&one->asked);
      return one->wait_until_ns > one->began_ns &&
             (!is_loop_thread || (claim && !claim->owner.empty()));
    };
    if (std::ranges::any_of(requests, may_wait)) post([&] { inbox_.has_abandoned_waits = true; });
  }

  // That is enough to give up one gateway that hangs.
  std::chrono::seconds release_timeout() const override { return std::chrono::seconds(5); }

  void close() override {
    post([&] { inbox_.must_stop = true; });
    if (thread_.joinable()) thread_.join();
    attempts_.reset();
  }

 private:
  struct Inbox {
    std::vector<RequestPtr> started;
    bool has_abandoned_waits = false;
    bool must_stop = false;
    bool is_signalled = false;
  };

  Result<void> make_router(Level level) {
    if (!wake_.is_open()) return arena::os_error(errno, "create", "an eventfd");
    attempts_.emplace(url_, RouterOptions{kGatewaySilenceMax, level, true}, this);
    return {};
  }

  KnownBook copy_known_book() const {
    const arena::ForkPause pause;
    return known_book_;
  }

  void update_known_book() {
    GatewayRouter& router = attempts_->router();
    BookIdentity& identity = router.identity();
    if (const auto book = identity.book())
      identity.note_working(working_times_->merge(*book, identity.worked_ns()));
    if (router.is_described_by(known_book_)) return;
    KnownBook known = router.describe_book();
    const arena::ForkPause pause;
    known_book_ = std::move(known);
  }

  void post(const auto& change) {
    const std::lock_guard lock(mutex_);
    change();
    if (!std::exchange(inbox_.is_signalled, true)) eventfd_write(wake_.fd(), 1);
  }

  bool run_turn(AttemptListener& listener) {
    is_loop_thread = true;
    std::unique_lock lock(mutex_);
    const Inbox news = std::exchange(inbox_, {});
    if (eventfd_t events = 0; news.is_signalled) eventfd_read(wake_.fd(), &events);
    lock.unlock();
    if (news.must_stop) return false;
    // After a failed allocation, replies may no longer match their requests.
    if (std::exchange(is_in_turn_, true)) attempts_->router().disconnect({Code::no_memory});
    if (news.has_abandoned_waits) attempts_->router().cancel_abandoned_waits();
    for (const RequestPtr& request : news.started) attempts_->start(request);
    const std::vector<RequestPtr> finished =
        attempts_->advance(kept_.send_due(*attempts_), wake_.fd());
    update_known_book();
    listener.settle(finished);
    is_in_turn_ = false;
    return true;
  }

  static inline thread_local bool is_loop_thread = false;
  const GatewayUrl url_;
  const std::shared_ptr<WorkingTimes> working_times_;
  KnownBook known_book_;  // for reopen(); a ForkPause guards its changes
  const arena::OsFile wake_{arena::make_event()};
  std::optional<RemoteAttempts> attempts_;  // Only the thread uses it.
  KeptRuns kept_;
  bool is_in_turn_ = false;
  std::thread thread_;
  std::mutex mutex_;
  Inbox inbox_;
};

}  // namespace

Result<std::unique_ptr<Backend>> open_remote_backend(std::string_view url,
                                                     const ClientOptions& options) {
  auto parsed = parse_gateway_url(url);
  if (!parsed) return parsed.error();
  auto working_times = WorkingTimes::create();
  if (!working_times) return working_times.error();
  auto backend = std::make_unique<RemoteBackend>(std::move(*parsed), std::move(*working_times));
  if (auto opened = backend->open(options.level); !opened) return opened.error();
  return std::unique_ptr<Backend>(std::move(backend));
}

}  // namespace casbook::client
