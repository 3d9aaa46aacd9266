#include "daemon/serving/keeper.h"

#include "base/clock.h"
#include "base/trace.h"
#include "log/durable.h"
#include "maintenance/host/threads.h"
#include "support/event_log.h"

namespace casbook::daemon {

using arena::JournalState;
using journal::Appender;

namespace {

constexpr std::chrono::seconds kSpaceRetry{1};
constexpr int64_t kDrainPollNs = 1'000'000;
// Larger entries go through the queue, so that the next one is collected while they are written.
constexpr uint64_t kBlockingWriteBytesMax = 16 << 10;
constexpr int64_t kQueueUseNs = 1'000'000'000;

}  // namespace

Keeper::Keeper(ServedArena& arena, Appender& appender, const JournalConfig& config)
    : arena_(arena),
      appender_(appender),
      flush_interval_ns_(std::chrono::nanoseconds(config.flush_interval).count()) {}

Result<void> Keeper::start() {
  auto threads = start_threads({{"collector", Haste::answers, [this] { collect(); }},
                                {"completer", Haste::answers, [this] { complete(); }},
                                {"preparer", Haste::answers, [this] { prepare(); }}});
  if (!threads) return threads.error();
  threads_ = std::move(*threads);
  const std::lock_guard lock(mutex_);
  if (!failure_ && !is_full_) arena_.publish_state(JournalState::serving);
  return {};
}

Keeper::~Keeper() {
  if (threads_.empty()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  arena::notify(kick_);
  arena::notify(store_.own_event(arena::kDemandEvent));
  threads_[0].join();
  {
    const std::lock_guard lock(mutex_);
    is_collected_ = true;
  }
  // The completer goes on until the disk has what was handed to it.
  appender_.wake();
  threads_[1].join();
  threads_[2].join();
}

// Of the completer: nobody will hand anything over any more.
bool Keeper::is_over() const {
  const std::lock_guard lock(mutex_);
  return is_collected_ || failure_;
}

bool Keeper::must_stop() const {
  const std::lock_guard lock(mutex_);
  return stopping_ || failure_;
}

std::optional<Error> Keeper::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

void Keeper::fail(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    if (failure_) return;
    failure_ = error;
  }
  log_event(Severity::error, "journal_failed", {{"error", error.message()}});
  arena_.publish_state(JournalState::failed, error.code);
  changed_.notify_all();
  appender_.wake();
  arena::notify(kick_);
}

// --- collector ---

void Keeper::collect() {
  constexpr int64_t kCommitNsMin = 250;
  const bool ring_outlasts_sleep = static_cast<int64_t>(store_.ring_slots()) * kCommitNsMin >= flush_interval_ns_;
  while (!must_stop()) {
    // Both tickets before the look: what comes after it ends the wait.
    const uint64_t demand = arena::prepare_wait(store_.own_event(arena::kDemandEvent));
    const uint64_t kick = arena::prepare_wait(kick_);
    const uint64_t first_lsn = appender_.next_lsn();
    const uint64_t demanded_end = log::log_end(store_);
    const int64_t began_ns = base::monotonic_ns();
    auto taken = appender_.take(store_, choose_blocking_bytes_max(began_ns));
    if (!taken) return fail(taken.error());
    const bool is_synced = *taken == Appender::Taken::submitted && appender_.is_settled();
    if (is_synced) publish();
    if (appender_.wants_spare()) wake_preparer();
    note_stuck(*taken == Appender::Taken::no_segment);
    const uint64_t records = appender_.next_lsn() - first_lsn;
    std::this_thread::sleep_for(arena_.find_pause(records));
    if (records != 0 && ring_outlasts_sleep) pace(records, began_ns);
    // Nobody has asked for the later records yet, so they can share a sync with still later ones.
    if (is_synced && ring_outlasts_sleep && appender_.next_lsn() >= demanded_end)
      arena_.await_demand(demand);
    else if (*taken != Appender::Taken::submitted)
      wait_for_more(*taken, demand, kick);
  }
}

// Waits, at a steady load, so that more records share the next sync.
void Keeper::pace(uint64_t records, int64_t began_ns) {
  pacer_.note_sync(began_ns, records);
  if (pacer_.due_ns() > began_ns &&
      !journal::SyncPacer::is_worth_a_sync(log::log_end(store_) - appender_.next_lsn()))
    std::this_thread::sleep_for(std::chrono::nanoseconds(pacer_.due_ns() - base::monotonic_ns()));
}

// The queue learns only by use whether io_uring works, and reports that as a trouble. So it gets an
// entry every second, even if all entries are small.
uint64_t Keeper::choose_blocking_bytes_max(int64_t now_ns) {
  if (now_ns < queue_due_ns_) return kBlockingWriteBytesMax;
  if (log::log_end(store_) > appender_.next_lsn()) queue_due_ns_ = now_ns + kQueueUseNs;
  return 0;
}

void Keeper::note_stuck(bool is_stuck) {
  const std::lock_guard lock(mutex_);
  is_stuck_ = is_stuck;
}

void Keeper::wake_preparer() {
  { const std::lock_guard lock(mutex_); }  // not between its look and its sleep
  changed_.notify_all();
}

void Keeper::wait_for_more(Appender::Taken taken, uint64_t demand_ticket, uint64_t kick_ticket) {
  if (taken == Appender::Taken::nothing) return arena_.await_demand(demand_ticket);
  const int64_t until = base::monotonic_ns() + flush_interval_ns_;
  CASBOOK_TRACE(wait, base::kForRoom, until);
  const auto end = arena::wait(kick_, kick_ticket, until);
  CASBOOK_TRACE(woken, base::kForRoom, static_cast<uint32_t>(end));
}

// --- completer ---

void Keeper::complete() {
  for (;;) {
    const auto completed = appender_.complete();
    if (!completed) return fail(completed.error());
    publish();
    arena::notify(kick_);
    if (is_over() && appender_.is_settled()) return;
  }
}

void Keeper::publish() {
  const std::lock_guard publishing(publishing_);
  const Position durable = appender_.durable();
  if (durable.value > log::durable_position(store_).value) {
    log::publish_durable(store_, durable);
    base::fault_point(base::FaultPoint::serve_after_publish);
    if (!arena_.follower().is_current())
      return fail(
          {.code = Code::overrun,
           .detail = "the journal's subscription to the log was removed (casbook unfollow)"});
    arena_.follower().release_up_to(durable.lsn() + 1);
  }
  arena::JournalLines& lines = store_.mapping().journal();
  const auto counts = appender_.counts();
  lines.entries.store_relaxed(counts.entries);
  lines.bytes_written.store_relaxed(counts.bytes);
  syncs_.record(appender_, lines);
}

// --- preparer ---

void Keeper::prepare() {
  while (!must_stop()) {
    const auto prepared = appender_.prepare_spare();
    note_space(prepared);
    if (prepared) arena::notify(kick_);
    std::unique_lock lock(mutex_);
    const auto is_wanted = [&] { return stopping_ || failure_ || appender_.wants_spare(); };
    if (prepared)
      changed_.wait(lock, is_wanted);
    else
      changed_.wait_for(lock, kSpaceRetry, [&] { return stopping_ || failure_.has_value(); });
  }
}

// What the preparer meets, told once: no next segment, and again one.
void Keeper::note_space(const Result<void>& prepared) {
  const std::lock_guard lock(mutex_);
  if (failure_ || stopping_ || is_full_ == !prepared) return;
  is_full_ = !prepared;
  report_journal_space(prepared, &arena_);
}

// --- draining ---

Result<void> Keeper::drain() {
  const uint64_t end = log::log_end(store_);
  // Progress: the disk's. A full disk may never make any.
  while (log::durable_position(store_).lsn() + 1 < end) {
    if (auto failed = failure()) return *failed;
    {
      const std::lock_guard lock(mutex_);
      if (is_full_ && is_stuck_)
        return Error{.code = Code::no_space,
                     .detail = "records up to lsn " + std::to_string(end - 1) +
                               " are in memory but could not be written to the journal. Free some "
                               "disk space, then start the daemon"};
    }
    arena::notify(store_.own_event(arena::kDemandEvent));
    const timespec nap{0, kDrainPollNs};
    nanosleep(&nap, nullptr);
  }
  return {};
}

}  // namespace casbook::daemon
