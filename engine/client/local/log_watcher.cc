#include "client/local/log_watcher.h"

#include "api/measured_waits.h"
#include "api/subscription_pages.h"
#include "base/sleep.h"
#include "client/calls/resolution.h"
#include "client/local/local_round.h"

namespace casbook::client {

namespace {

// New answers join the wait after this time at the latest.
constexpr std::chrono::milliseconds kLevelWaitMax{5};
// No event announces that a file was removed, or that its host has lost contact with its cluster.
constexpr int64_t kFileCheckPeriodNs = 500 * base::kNsPerMs;

uint64_t find_durable_lsn(const AttachedFile& file) {
  return log::durable_position(file.core->store).lsn();
}

arena::EventLine& durable_event_of(const AttachedFile& file) {
  return file.core->store.own_event(arena::kDurableEvent);
}

}  // namespace

Result<void> LogWatcher::start(AttemptListener& listener) {
  listener_ = &listener;
  return start_loop(thread_, "casbook-levels", [this] { return run_turn(); });
}

void LogWatcher::stop() {
  {
    const std::lock_guard lock(mutex_);
    must_stop_ = true;
  }
  wake();
  if (thread_.joinable()) thread_.join();
  run_keeper_.tend(nullptr);
}

void LogWatcher::wake() {
  std::unique_lock lock(mutex_);
  is_woken_ = true;
  const FilePtr file = std::move(sleeping_in_);
  lock.unlock();
  file ? void(arena::notify(durable_event_of(*file))) : woken_.notify_one();
}

void LogWatcher::add(Requests requests) {
  std::unique_lock lock(mutex_);
  if (must_stop_) return;
  added_.insert(added_.end(), requests.begin(), requests.end());
  lock.unlock();
  wake();
}

void LogWatcher::await_also(const FilePtr& file, Position position, Level level) {
  if (!first_level_.file || position < first_level_.position)
    first_level_ = {file, position, level};
}

bool LogWatcher::is_level_settled(Request& request) {
  const Level level = level_for(request.asked, *request.file, level_);
  if (request.awaited.lsn() <= find_durable_lsn(*request.file)) return true;
  if (request.file == failed_file_) {
    const auto reached = api::wait_unmeasured(*request.file->core, request.awaited, level, {});
    if (!reached && reached.error().code != Code::outcome_unknown) {
      request.last = make_attempt(reached.error(), Verdict::failed);
      return true;
    }
  }
  await_also(request.file, request.awaited, level);
  return false;
}

bool LogWatcher::is_subscription_due(const Request& request, int64_t now_ns) {
  const AttachedFile& file = *request.file;
  if (now_ns >= request.wait_until_ns || file.core->has_retired() ||
      log::durable_position(file.core->store).lsn() > request.awaited.lsn() ||
      (now_ns >= next_check_ns_ && (file.core->has_moved() || file.book.staleness())))
    return true;
  due_ns_ = std::min(due_ns_, request.wait_until_ns);
  if (!first_cursor_.file) first_cursor_ = {request.file, request.awaited};
  return false;
}

bool LogWatcher::run_turn() {
  std::unique_lock lock(mutex_);
  const bool must_stop = must_stop_;
  is_woken_ = false;
  sleeping_in_.reset();
  waiting_.insert(waiting_.end(), added_.begin(), added_.end());
  added_.clear();
  lock.unlock();
  first_level_ = first_cursor_ = {};
  const int64_t now_ns = base::monotonic_ns();
  due_ns_ = now_ns + kFileCheckPeriodNs;
  batches_.complete(failed_file_, [this](const FilePtr& file, Position position) {
    await_also(file, position, level_);
  });
  std::vector<RequestPtr> done;
  done.reserve(waiting_.size());
  std::erase_if(waiting_, [&](const RequestPtr& request) {
    if (!must_stop && !request->is_abandoned() &&
        !(request->step == Step::level ? is_level_settled(*request)
                                       : is_subscription_due(*request, now_ns)))
      return false;
    request->file.reset();
    request->step.reset();
    done.push_back(request);
    return true;
  });
  failed_file_.reset();
  if (must_stop) return false;
  listener_->settle(std::exchange(done, {}));
  if (now_ns >= next_check_ns_) {
    attached_.leave_replaced_file();
    const FilePtr file = attached_.known_file();
    run_keeper_.tend(file ? file->core.get() : nullptr);
    next_check_ns_ = now_ns + kFileCheckPeriodNs;
  }
  sleep();
  return true;
}

void LogWatcher::sleep() {
  if (const auto& [file, position, level] = first_level_; file) {
    const auto reached = api::wait_unmeasured(*file->core, position, level, kLevelWaitMax);
    if (!reached && reached.error().code != Code::outcome_unknown)
      failed_file_ = file;
    else if (!reached && !api::check_journal(*file->core))  // That wait has ended at once.
      base::sleep_ns(kLevelWaitMax.count() * base::kNsPerMs);
    return;
  }
  const FilePtr& file = first_cursor_.file;
  const uint64_t ticket = file ? arena::prepare_wait(durable_event_of(*file)) : 0;
  std::unique_lock lock(mutex_);
  if (is_woken_) return;
  if (!file) return void(woken_.wait_for(lock, std::chrono::nanoseconds(kFileCheckPeriodNs)));
  sleeping_in_ = file;
  lock.unlock();
  if (log::durable_position(file->core->store).lsn() <= first_cursor_.position.lsn())
    arena::wait(durable_event_of(*file), ticket, due_ns_);
}

}  // namespace casbook::client
