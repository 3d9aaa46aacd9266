#include "daemon/daemon.h"

#include "base/clock.h"
#include "commit/executor.h"
#include "daemon/book_rights.h"
#include "daemon/checkpoints.h"
#include "daemon/clock_watch.h"
#include "daemon/cluster_service.h"
#include "daemon/event_log.h"
#include "daemon/introduction.h"
#include "daemon/journal_place.h"
#include "daemon/keeper.h"
#include "daemon/opening.h"
#include "daemon/rebuild.h"
#include "daemon/reporter.h"
#include "daemon/service_manager.h"
#include "daemon/stop_signal.h"
#include "daemon/window_watch.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::daemon {

namespace {

constexpr long kLookNs = 20'000'000;
constexpr int64_t kKeptEveryNs = 1'000'000'000;

// How the life of one file ends: the daemon was told to stop, or the file has lost its name.
enum class Left { stopped, lost_file };

class Daemon {
 public:
  Daemon(const Config& config, journal::DirectoryStorage& storage, Opened opened)
      : config_(config),
        storage_(storage),
        opened_(std::move(opened)),
        store_(opened_.core->store),
        keeper_(std::in_place, store_, std::move(opened_.appender), *opened_.follower,
                config.journal),
        checkpoints_(store_, storage, opened_.state.journal_id, opened_.shape, config.checkpoint) {}

  Result<Left> run(const StopSignal& stop) {
    introduce_daemon(store_.mapping().journal(), storage_.describe());
    checkpoints_.begin_journal_at(opened_.adopted_lsn);
    checkpoints_.tell_kept();
    if (opened_.is_adopted)
      ask_for_checkpoint();
    else
      tell_ready();
    // Nothing of a book of one host can be loaded anew.
    while (stop.wait(kLookNs) != Told::stop) {
      if (const auto failed = keeper_->failure()) return give_up(*failed);
      // What is being adopted is in no journal yet: it is finished first.
      if (!opened_.is_adopted && !store_.mapping().name().holds()) return leave_lost_file(stop);
      if (auto kept = opened_.is_adopted ? keep_adopted() : keep_promise(); !kept)
        return give_up(kept.error());
      checkpoints_.begin_if_due(keeper_->counts().bytes);
      clock_watch_.look(*opened_.core, !opened_.is_adopted);
      tell_kept_now_and_then();
      window_watch_.look(store_, base::monotonic_ns());
    }
    if (auto closed = close(); !closed) return closed.error();
    return Left::stopped;
  }

 private:
  void set_state(arena::JournalState state, Code code = {}) {
    store_.mapping().journal().error_code.store_relaxed(static_cast<uint64_t>(code));
    store_.mapping().journal().state.store_relaxed(static_cast<uint64_t>(state));
  }

  void tell_ready() {
    notify_ready();
    notify_status("serving");
    log_event(Severity::info, "serving",
              {{"book", config_.book},
               {"durable", log::durable_position(store_).value},
               {"journal", storage_.describe()}});
  }

  void ask_for_checkpoint() {
    // [checkpoint] As a caller asks. A lost CAS: somebody else asked.
    base::AtomicU64& asked = store_.mapping().journal().checkpoint_asked;
    const uint64_t seen = asked.load_relaxed();
    (void)asked.cas_acq_rel(seen, seen + 1);  // [checkpoint]
  }

  // Durable from the first checkpoint on: it holds what was there before, the journal the rest.
  // Until then the book is as it was found, and a failure leaves it so.
  Result<void> keep_adopted() {
    const auto taken = checkpoints_.take_result();
    if (!taken) return {};
    if (!*taken) return taken->error();
    const Position safe{store_.mapping().journal().checkpoint_position.load_relaxed()};
    if (safe.value != 0) log::publish_durable(store_, safe);
    opened_.is_adopted = false;
    if (auto opened = open_gate(storage_, opened_); !opened) return opened;
    tell_ready();
    return {};
  }

  // The next term is promised before anybody may want to open it. On a full disk later: until then
  // no quarantine can be lifted.
  Result<void> keep_promise() {
    // [gate] Only looked at.
    const uint64_t next = (store_.control().gate.load_acquire() >> 1) + 1;
    if (next <= opened_.state.reserved_term) return {};
    auto promised = promise_term(storage_, opened_.state, next);
    if (!promised && promised.error().code == Code::no_space) return {};
    if (!promised) return promised;
    log::set_journal(store_, {opened_.state.journal_id, opened_.state.reserved_term});
    return {};
  }

  void tell_kept_now_and_then() {
    const int64_t now = base::monotonic_ns();
    if (now < next_kept_ns_) return;
    next_kept_ns_ = now + kKeptEveryNs;
    const auto begun = keeper_->counts().segments;
    if (begun != segments_told_) checkpoints_.tell_kept();
    segments_told_ = begun;
  }

  // No payment of any level from here on, by anybody, until the book is served again.
  void shut() {
    // [gate] As of now; another term cannot begin meanwhile but by a quarantine that is taken back.
    for (uint64_t gate = store_.control().gate.load_acquire(); gate & 1;  // [gate]
         gate = store_.control().gate.load_acquire())                     // [gate]
      commit::Executor(store_).seal(gate >> 1);
  }

  // Nothing is acknowledged any more; what the ring holds is journaled when the book is served
  // again.
  Error give_up(const Error& error) {
    keeper_.reset();
    set_state(arena::JournalState::failed, error.code);
    if (log::is_journaled(store_)) shut();
    arena::notify(store_.own_event(arena::kDurableEvent));
    log_event(Severity::error, "stopped", {{"error", error.message()}});
    return error;
  }

  // Nobody finds this file any more, so nothing is committed in it, and the next one begins with
  // all that was. Crash windows, each ended by the next start, which builds the book from the
  // journal:
  //   L1 shut, the rest not journaled    what was `memory` only is gone, as with any host
  //   L2 journaled, not built anew       nothing is
  Result<Left> leave_lost_file(const StopSignal& stop) {
    count_lost_file(config_.book, store_.mapping());
    shut();
    base::fault_point(base::FaultPoint::lost_after_shut);
    auto drained = keeper_->drain();
    // A full disk is waited for: what it has no room for is nowhere else.
    while (!drained && drained.error().code == Code::no_space && stop.wait(kLookNs) != Told::stop)
      drained = keeper_->drain();
    if (!drained) return give_up(drained.error());
    keeper_.reset();
    base::fault_point(base::FaultPoint::lost_after_drain);
    set_state(arena::JournalState::stopped);
    arena::notify(store_.own_event(arena::kDurableEvent));
    return Left::lost_file;
  }

  Result<void> close() {
    notify_stopping();
    log_event(Severity::info, "stopping", {{"book", config_.book}});
    if (opened_.is_adopted) return give_up({.code = Code::wait_cancelled, .detail = "adoption"});
    // Once more where a quarantine was lifted meanwhile. Bounded by those who do that.
    do {
      shut();
      if (auto drained = keeper_->drain(); !drained) return give_up(drained.error());
      if (auto taken = checkpoints_.take(); !taken) return give_up(taken.error());
    } while (log::durable_position(store_).lsn() + 1 < log::log_end(store_));
    keeper_.reset();
    set_state(arena::JournalState::stopped);
    arena::notify(store_.own_event(arena::kDurableEvent));
    log_event(Severity::info, "stopped", {{"durable", log::durable_position(store_).value}});
    return {};
  }

  const Config& config_;
  journal::DirectoryStorage& storage_;
  Opened opened_;
  const commit::Store& store_;
  std::optional<Keeper> keeper_;
  Checkpoints checkpoints_;
  ClockWatch clock_watch_;
  int64_t next_kept_ns_ = 0;
  uint64_t segments_told_ = 0;
  WindowWatch window_watch_;
};

}  // namespace

Result<void> serve(const Config& config) {
  const StopSignal stop;
  if (auto checked = check_config(config); !checked) return checked;
  if (auto opened = open_event_log(config.log_level); !opened) return opened;
  if (auto tried = try_rights(config); !tried) return tried;
  auto storage = open_journal_directory(config.journal);
  if (!storage) return storage.error();
  const auto reporter = Reporter::start(config);
  if (!reporter) return reporter.error();
  if (config.cluster.is_set()) return serve_in_cluster(config, **storage, stop);
  // Progress: each round but the last one lost a file.
  for (;;) {
    auto opened = open_book(config, **storage);
    if (!opened) return opened.error();
    auto left = Daemon(config, **storage, std::move(*opened)).run(stop);
    if (!left) return left.error();
    if (*left == Left::stopped) return {};
  }
}

}  // namespace casbook::daemon
