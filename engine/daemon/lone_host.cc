#include "daemon/lone_host.h"

#include "daemon/build_arena.h"
#include "daemon/event_log.h"
#include "daemon/introduction.h"
#include "daemon/keeper.h"
#include "daemon/opening.h"
#include "daemon/service_manager.h"
#include "log/durable.h"

namespace casbook::daemon {

namespace {

constexpr long kLookNs = 20'000'000;

class LoneHost {
 public:
  LoneHost(const Config& config, journal::DirectoryStorage& storage, Opened opened)
      : config_(config), storage_(storage), opened_(std::move(opened)) {}

  Result<Left> run(const StopSignal& stop) {
    arena_.begin_service(storage_, opened_.state.journal_id, [this](Checkpoints& checkpoints) {
      checkpoints.begin_journal_at(opened_.adopted_lsn);
    });
    keeper_.emplace(arena_, *opened_.appender, config_.journal);
    if (auto started = keeper_->start(); !started) return give_up(started.error());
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
      const journal::AppenderCounts counts = opened_.appender->counts();
      arena_.look_after(counts.bytes, !opened_.is_adopted);
      arena_.keep_segments(counts.segments);
    }
    if (auto closed = close(); !closed) return closed.error();
    return Left::stopped;
  }

 private:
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
    const auto taken = arena_.checkpoints()->take_result();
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
    const uint64_t next = arena_.term() + 1;
    if (next <= opened_.state.reserved_term) return {};
    auto promised = promise_term(storage_, opened_.state, next);
    if (!promised && promised.error().code == Code::no_space) return {};
    if (!promised) return promised;
    log::set_journal(store_, {opened_.state.journal_id, opened_.state.reserved_term});
    return {};
  }

  // Nothing is acknowledged any more; what the ring holds is journaled when the book is served
  // again.
  Error give_up(const Error& error) {
    keeper_.reset();
    arena_.publish_state(arena::JournalState::failed, error.code);
    if (log::is_journaled(store_)) arena_.shut();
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
    arena_.shut();
    base::fault_point(base::FaultPoint::lost_after_shut);
    auto drained = keeper_->drain();
    // A full disk is waited for: what it has no room for is nowhere else.
    while (!drained && drained.error().code == Code::no_space && stop.wait(kLookNs) != Told::stop)
      drained = keeper_->drain();
    if (!drained) return give_up(drained.error());
    keeper_.reset();
    base::fault_point(base::FaultPoint::lost_after_drain);
    arena_.publish_state(arena::JournalState::stopped);
    return Left::to_reopen;
  }

  Result<void> close() {
    notify_stopping();
    log_event(Severity::info, "stopping", {{"book", config_.book}});
    if (opened_.is_adopted) return give_up({.code = Code::wait_cancelled, .detail = "adoption"});
    // Once more where a quarantine was lifted meanwhile. Bounded by those who do that.
    do {
      arena_.shut();
      if (auto drained = keeper_->drain(); !drained) return give_up(drained.error());
      if (auto taken = arena_.checkpoints()->take(); !taken) return give_up(taken.error());
    } while (log::durable_position(store_).lsn() + 1 < log::log_end(store_));
    keeper_.reset();
    arena_.publish_state(arena::JournalState::stopped);
    log_event(Severity::info, "stopped", {{"durable", log::durable_position(store_).value}});
    return {};
  }

  const Config& config_;
  journal::DirectoryStorage& storage_;
  Opened opened_;
  ServedArena& arena_ = *opened_.arena;
  const commit::Store& store_ = arena_.store();
  std::optional<Keeper> keeper_;
};

}  // namespace

Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop) {
  auto opened = open_alone(config, storage);
  if (!opened) return opened.error();
  return LoneHost(config, storage, std::move(*opened)).run(stop);
}

}  // namespace casbook::daemon
