// Waiting for a position to be as safe as a caller wants it.
//
// `memory` is reached by the commit itself. For the others the caller tells the daemon that
// somebody waits, and sleeps until the daemon says that the disk, or a majority, has more; the
// daemon wakes all at once who wait for the one or the other.
#include <algorithm>
#include <optional>

#include "api/measured_waits.h"
#include "arena/duration_line.h"
#include "base/clock.h"
#include "base/sleep.h"
#include "base/trace.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::api {

namespace {

// A waker may be killed between the change and the wake.
constexpr int64_t kSleepNsMax = 10'000'000;
constexpr int64_t kPollNs = 200'000;  // where nobody tells: an observer, a position to come
constexpr int64_t kDaemonLooksNs = 10'000'000;  // between two proofs of its life: system calls
constexpr int64_t kDaemonActsNs =
    1'000'000'000;  // by then one that lives has journaled a lost file
constexpr int64_t kWaitMsMax = 100ll * 365 * 24 * 3600 * 1000;

// The levels, and between them a majority's memory, which suffices for reads and lease renewals.
enum class Goal { memory, majority, durable };

Goal goal_of(Level level) { return level == Level::memory ? Goal::memory : Goal::durable; }

bool has_reached(const commit::Store& store, Position position, Goal goal) {
  // Relaxed: an old term costs another look. What stands there before that term is another commit.
  if (goal == Goal::memory)
    return position.lsn() < log::log_end(store) &&
           position.term() <= store.control().gate.load_relaxed() >> 1;
  // What a majority has on disk it has in memory.
  if (goal == Goal::majority && position.lsn() <= log::quorum_position(store).lsn()) return true;
  return position.lsn() <= log::durable_position(store).lsn();
}

// Why the journal will not get any further until a daemon serves the book again; nothing: it may.
// Stale in either direction it costs one call its time-out, or one that a retry is answered.
std::optional<std::string> why_no_further(const commit::Store& store) {
  const arena::JournalLines& lines = store.mapping().journal();
  switch (static_cast<arena::JournalState>(lines.state.load_relaxed())) {
    case arena::JournalState::failed:
      return std::string("the journal has failed: ") +
             code_text(static_cast<Code>(lines.error_code.load_relaxed()));
    case arena::JournalState::stopped:
      return "the daemon has stopped: start it with casbook serve";
    default:
      return std::nullopt;
  }
}

arena::EventLine& event_of(const commit::Store& store, Goal goal) {
  return store.own_event(goal == Goal::majority ? arena::kQuorumEvent : arena::kDurableEvent);
}

// Errs towards life by kDaemonLooksNs, which costs one caller its time-out.
bool was_daemon_alive_lately(const Core& core) {
  const int64_t now = base::monotonic_ns();
  // Relaxed: a clock reading; an old one costs another look.
  const auto seen = static_cast<int64_t>(core.daemon_seen_ns.load_relaxed());
  if (seen != 0 && now - seen < kDaemonLooksNs) return true;
  if (!is_daemon_alive(core)) return false;
  core.daemon_seen_ns.store_relaxed(static_cast<uint64_t>(now));
  return true;
}

Error error_of(Code code, std::string detail) {
  return {.code = code, .detail = std::move(detail)};
}

}  // namespace

Result<void> check_journal(const Core& core) {
  if (!log::is_journaled(core.store))
    return error_of(Code::level_unavailable,
                    "the book has no journal: start a daemon for it with casbook serve");
  if (auto why = why_no_further(core.store)) return error_of(Code::level_unavailable, *why);
  return {};
}

Result<void> check_level(const Core& core, Level level) {
  if (level == Level::memory) return {};
  if (auto journal = check_journal(core); !journal) return journal;
  if (!was_daemon_alive_lately(core))
    return error_of(Code::level_unavailable,
                    "the daemon has died: start it again with casbook serve");
  return {};
}

bool is_over(const Core& core) {
  if (core.has_retired()) return true;
  if (!core.has_moved()) return false;
  if (!log::is_journaled(core.store) || why_no_further(core.store)) return true;
  return base::monotonic_ns() - core.mapping->name().lost_since_ns() > kDaemonActsNs;
}

namespace {

Result<void> wait(const Core& core, Position position, Goal goal,
                  std::chrono::milliseconds timeout, bool is_known_held, bool is_measured = true) {
  const commit::Store& store = core.store;
  // What is durable already stays so, whatever became of the journal.
  if (goal == Goal::durable && !log::is_journaled(store)) return check_journal(core);
  const bool is_told = goal != Goal::memory && core.attachment;
  const auto wanted = std::min(timeout, std::chrono::milliseconds(kWaitMsMax));
  const int64_t began = base::monotonic_ns();
  const int64_t until = began + std::chrono::nanoseconds(wanted).count();
  const uint64_t spin_ns = std::min(store.control().spin_ns.load_relaxed(), 1000 * kSpinUsMax);
  const int64_t spin_until = std::min(until, began + static_cast<int64_t>(spin_ns));
  // Of a majority it is asked once: what is sent for one is on its way for all. What was sent when
  // nobody waited for the disk may lie in memory.
  bool must_ask = true;
  for (bool has_waited = false;; has_waited = true) {
    // Who has it announces nothing: the daemon looks at who waits.
    const bool was_reached = has_reached(store, position, goal);
    const uint64_t ticket =
        is_told && !was_reached ? arena::prepare_wait(event_of(store, goal)) : 0;
    // Before the standing: what was reached when the position was held, was reached by that commit.
    const bool is_reached = was_reached || has_reached(store, position, goal);
    switch (is_known_held ? log::Standing::held : log::standing_of(store, position)) {
      case log::Standing::undone:
        return Code::undone;
      case log::Standing::unknown:
        return Code::outcome_unknown;
      case log::Standing::held:
        break;
    }
    const int64_t now = base::monotonic_ns();
    if (is_reached) {
      if (is_told && has_waited && is_measured) record_wait(core, began);
      return {};
    }
    if (log::is_in_dropped_tail(store, position)) return Code::undone;
    // From here on another file knows, but for what was published before.
    if (is_over(core)) {
      if (has_reached(store, position, goal)) continue;
      return Code::book_moved;
    }
    if (goal != Goal::memory)
      if (auto why = why_no_further(store)) return error_of(Code::outcome_unknown, *why);
    if (now >= until) return Code::outcome_unknown;
    if (is_told) {
      if (must_ask) arena::notify(store.own_event(arena::kDemandEvent));
      const auto purpose = goal == Goal::majority ? base::kForQuorum : base::kForDurable;
      const int64_t wake_ns = std::min(until, now + kSleepNsMax);
      CASBOOK_TRACE(wait, purpose, wake_ns);
      if (now < spin_until) arena::spin_for(event_of(store, goal), ticket, spin_until);
      const auto end = arena::wait(event_of(store, goal), ticket, wake_ns);
      CASBOOK_TRACE(woken, purpose, static_cast<uint32_t>(end));
      must_ask = end != arena::WaitEnd::notified || goal == Goal::durable;
    } else {
      base::sleep_ns(std::min(until - now, kPollNs));
    }
  }
}

}  // namespace

Result<void> wait(const Core& core, Position position, Level level,
                  std::chrono::milliseconds timeout) {
  return wait(core, position, goal_of(level), timeout, false);
}

Result<void> wait_held(const Core& core, Position position, Level level,
                       std::chrono::milliseconds timeout) {
  return wait(core, position, goal_of(level), timeout, true);
}

Result<void> wait_unmeasured(const Core& core, Position position, Level level,
                             std::chrono::milliseconds timeout) {
  return wait(core, position, goal_of(level), timeout, true, false);
}

Result<void> wait_for_majority(const Core& core, Position position, bool is_known_held,
                               std::chrono::milliseconds timeout) {
  return wait(core, position, Goal::majority, timeout, is_known_held, false);
}

void record_wait(const Core& core, int64_t began_ns) {
  arena::add_duration(core.store.mapping().journal().wait,
                      std::chrono::nanoseconds(base::monotonic_ns() - began_ns));
}

}  // namespace casbook::api
