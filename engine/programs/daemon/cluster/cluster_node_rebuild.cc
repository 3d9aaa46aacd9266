// Rebuilds a diverged book without an operator (node/PROTOCOL.md, section 20).
//
//   quarantined, another node leads --> evidence saved
//     memory differs from the journal   --> a new book from the journal --> following
//     the journal has the difference    --> the leader's copy installed --> in the next life, the
//                                           same
//
// The book stays quarantined until a new one is complete. A failure or a crash at any step
// therefore leaves what an operator would have found without this file.
#include <sstream>

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "daemon/cluster/cluster_node.h"
#include "log/divergence_advice.h"
#include "maintenance/rebuild/divergence_evidence.h"
#include "maintenance/rebuild/memory_check.h"
#include "support/event_log.h"
#include "support/service_manager.h"

namespace casbook::daemon {

namespace {

constexpr uint64_t kSegmentsBesideEvidence = 4;
constexpr uint32_t kSoundCopyAttemptsMax = 5;
constexpr long kSoundCopyPauseNs = 500'000'000;

// Returns whether the fault is known to be in this host's book.
bool is_own_fault(const replicate::Quarantine& quarantine, const ServedArena& arena) {
  using Kind = replicate::Divergence::Kind;
  // A rebuild does not help if the entries differ, or if a majority cannot apply them.
  if (const auto& divergence = quarantine.divergence)
    return quarantine.is_of_majority &&
           (divergence->kind == Kind::cells || divergence->kind == Kind::word);
  // The record may be the wrong one instead. Then the rebuild refuses it too, and changes nothing.
  if (quarantine.error && quarantine.error->code == Code::damaged) return true;
  return arena.core()->has_diverged();  // a checkpoint's comparison, and not an operator
}

std::string describe_finding(const replicate::Quarantine& quarantine, const ServedArena& arena) {
  if (quarantine.divergence)
    return "a majority has another value at " + quarantine.divergence->where(arena.store());
  if (quarantine.error && quarantine.error->code == Code::damaged)
    return quarantine.error->message();
  return "a checkpoint found that memory differs from the journal";
}

void log_failed_rebuild(const Error& error) {
  if (error.code == Code::wait_cancelled) return;
  log_event(Severity::error, "book_not_rebuilt",
            {{"error", error.message()}, {"hint", log::kDivergenceAdvice}});
}

}  // namespace

// Once the leader has committed in its term, every record of this host's own terms is decided.
bool ClusterNode::is_rebuild_due() const {
  if (!config_.cluster.rebuilds_diverged || has_tried_rebuild_ || is_closing_ ||
      node_->standing() != replicate::Standing::quarantined)
    return false;
  const auto leader = node_->leader();
  if (!leader || leader->id == config_.cluster.node ||
      log_->term_at(node_->consensus().settled_index()) != node_->rules().term())
    return false;
  // The book's file does not say why an earlier life has quarantined it.
  if (ground_.is_quarantined) return ground_.has_sound_copy;
  return is_own_fault(*node_->book().quarantine(), *arena_->served());
}

void ClusterNode::rebuild_diverged_book() {
  has_tried_rebuild_ = true;
  const Result<bool> needs_copy = ground_.has_sound_copy ? false : examine_diverged_book();
  if (!needs_copy) return log_failed_rebuild(needs_copy.error());
  if (*needs_copy) return needs_sound_copy_.store_relaxed(1);
  const Position committed = [this] {
    const std::lock_guard lock(mutex_);
    return log_->position_at(node_->consensus().settled_index());
  }();
  if (const auto rebuilt = arena_->rebuild_quarantined(committed); !rebuilt)
    return log_failed_rebuild(rebuilt.error());
  if (!restart_unless_log_continues()) return;
  has_tried_rebuild_ = false;
  ground_.is_quarantined = false;
  ground_.has_sound_copy = false;
  const Turn turn(*this);
  settle(node_->end_quarantine(base::monotonic_ns()));
  log_event(Severity::info, "quarantine_ended", {{"book", config_.book}});
}

Result<bool> ClusterNode::examine_diverged_book() {
  const auto served = arena_->served();
  const auto quarantine = [this] {
    const std::lock_guard lock(mutex_);
    return node_->book().quarantine();
  }();
  CASBOOK_ASSERT(served && quarantine);
  const auto is_ending = [this] { return arena_->must_stop(); };
  served->end_checkpoints();
  // If the journal gave the same wrong book again, this host could lead and pay from it.
  const bool needs_copy =
      quarantine->divergence && !MemoryCheck(served->store(), storage_, ground_.state.journal_id)
                                     .is_proven_changed(is_ending);
  const char* const source = needs_copy ? "leader" : "journal";
  std::ostringstream report;
  report << "book: " << config_.book << "\nnode: " << config_.cluster.node
         << "\nrelease: " CASBOOK_VERSION "\nposition: " << served->position().value
         << "\nfinding: " << describe_finding(*quarantine, *served) << "\nsource: " << source
         << '\n';
  const auto saved =
      save_evidence(storage_, served->mapping(),
                    {.report = report.str(),
                     .keeps_checkpoints = needs_copy,
                     .spare_bytes = kSegmentsBesideEvidence * config_.journal.segment_bytes,
                     .must_stop = is_ending});
  if (!saved) return saved.error();
  log_event(Severity::warn, "rebuild_begun", {{"source", source}, {"evidence", *saved}});
  return needs_copy;
}

// The node is closed first, because under load its own log would overtake every copy.
Result<Left> ClusterNode::replace_diverged_journal(const StopSignal& stop) {
  notify_status("fetching a copy in place of a diverged book");
  const auto leader = [this] {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
    return node_->leader();
  }();
  stop_threads();
  const journal::OwnLog own = own_log();
  node_.reset();
  log_.reset();
  bool is_told_to_stop = false;
  const auto is_ending = [&] { return is_told_to_stop |= stop.has_come_within(0); };
  Error failure = base::error_of(Code::not_leader, "no leader is known that could give a copy");
  for (uint32_t attempt = 0; attempt < kSoundCopyAttemptsMax && !is_told_to_stop; ++attempt) {
    for (const CatchUpQuestion& question : catch_up_->address_peers(is_ending)) {
      if (!leader || question.name.server != leader->id) continue;
      const auto fetched = catch_up_->fetch(question);
      // This refuses a copy that may lack an entry which this host has acknowledged.
      const auto is_installed = fetched ? catch_up_->install(own) : false;
      if (!is_installed) return is_installed.error();
      has_installed_sound_copy_ = *is_installed;
      if (*is_installed) return Left::to_reopen;
      failure = fetched ? base::error_of(Code::past_missing, "the leader's copy is too short")
                        : fetched.error();
    }
    is_told_to_stop = is_told_to_stop || stop.has_come_within(kSoundCopyPauseNs);
  }
  if (is_told_to_stop) return Left::stopped;
  log_failed_rebuild(failure);
  return Left::to_reopen;
}

}  // namespace casbook::daemon
