#include "maintenance/upkeep/served_arena.h"

#include "arena/boot_stamp.h"
#include "backup/file_copy.h"
#include "base/assert.h"
#include "base/trace.h"
#include "commit/executor.h"
#include "log/durable.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/journal_brake.h"
#include "maintenance/host/troubles.h"
#include "maintenance/upkeep/kept_limits.h"
#include "maintenance/upkeep/table_growth.h"

namespace casbook::daemon {

Result<LockedArena> lock_arena(const Config& config, arena::Layouts layouts) {
  auto core =
      api::open_core(config.create.directory, config.book, arena::Access::read_write, layouts);
  if (!core) return core.error();
  auto lock = LockFile::hold(*(*core)->mapping);
  if (!lock) return lock.error();
  arena::stamp_with_this_boot(*(*core)->mapping);
  return LockedArena{std::move(*core), std::move(*lock)};
}

void report_journal_space(const Result<void>& prepared, const ServedArena* arena) {
  if (arena)
    arena->publish_state(prepared ? arena::JournalState::serving : arena::JournalState::no_space,
                         prepared ? Code{} : prepared.error().code);
  if (!prepared)
    return raise_trouble({.name = "no_next_segment",
                          .severity = Severity::error,
                          .text = "the journal cannot create its next segment, so durable payments "
                                  "will wait until there is free space: " +
                                  prepared.error().detail},
                         {{"error", prepared.error().message()}});
  clear_troubles("no_next_segment");
  log_event(Severity::info, "next_segment_ready");
}

Result<void> ServedArena::hold_ring(log::Follower::Start start, uint64_t founding_digest) {
  auto follower = log::Follower::open(store(), core()->attachment->ref(), log::kJournalFollower,
                                      log::FullPolicy::refuse_payments, start);
  if (!follower) return follower.error();
  follower_ = *follower;
  update_rights(config_, mapping());
  const auto shape = journal::shape_of(mapping());
  if (!shape) return shape.error();
  shape_ = *shape;
  shape_.founding_digest = founding_digest;
  return {};
}

void ServedArena::begin_service(journal::Storage& storage, uint64_t journal_id,
                                const std::function<void(Checkpoints&)>& equip) {
  CASBOOK_ASSERT(follower_);  // hold_ring() comes first.
  tell_kept_limits(config_, mapping());
  offer_all_growth(store());
  // Backups copy it from there. A full disk leaves the former copy.
  if (!config_.text.empty())
    (void)!backup::update_text_file(storage, backup::kConfigCopyName, config_.text);
  introduce_daemon(mapping().journal(), storage.describe());
  store().control().spin_ns.store_relaxed(1000 * config_.journal.spin_us);
  checkpoints_ = std::make_unique<Checkpoints>(store(), storage, journal_id, shape_, config_);
  equip(*checkpoints_);
  checkpoints_->tell_kept();
  const auto catalog = std::make_shared<history::Catalog>(core());
  archive_upkeep_ = std::make_unique<ArchiveUpkeep>(catalog, config_.journal);
  indexing_ = std::make_unique<IndexScheduler>(catalog, storage.describe(), checkpoints_->pass());
  scrub_ = std::make_unique<Scrub>(core(), storage, journal_id, config_);
  spilling_ = std::make_unique<SpillScheduler>(core(), storage.describe(), journal_id);
}

void ServedArena::look_after(uint64_t bytes_written, bool may_commit) {
  // A quarantined node is rebuilt from its checkpoints, so no new one may capture the damage.
  if (store().is_replicated() && is_quarantined()) end_checkpoints();
  Backlog backlog;
  {
    const std::lock_guard lock(mutex_);
    if (checkpoints_) checkpoints_->begin_if_due(bytes_written);
    CASBOOK_ASSERT(!scrub_ || (checkpoints_ && archive_upkeep_));  // They begin and end together.
    if (archive_upkeep_) archive_upkeep_->begin_if_due();
    if (indexing_) indexing_->begin_if_due();
    if (indexing_) backlog.unindexed_records = indexing_->count_lag();
    // The other hosts can replace a damaged entry only until their next checkpoints.
    if (scrub_ && checkpoints_->take_damage() && store().is_replicated()) scrub_->hurry();
    if (const auto lsn = scrub_ ? archive_upkeep_->take_damaged_lsn() : std::nullopt)
      scrub_->suspect_history(*lsn);
    if (scrub_) scrub_->begin_if_due([this] { return checkpoints_->readable_end_lsn(); });
  }
  const bool commits = may_commit && store().is_leading() && mapping().geometry().is_converted();
  clock_watch_.look(*core(), commits);
  if (commits) hold_expiry_.look();
  if (spilling_) backlog.unspilled_share = spilling_->look(commits);
  record_pause_ns_.store_relaxed(find_record_pause_ns(backlog));
  shown_history_lag.store_relaxed(backlog.unindexed_records);
  shown_record_pause_ns.store_relaxed(record_pause_ns_.load_relaxed());
  term_watch_.look(term());
}

void ServedArena::keep_segments(uint64_t segments_begun, uint64_t log_base,
                                uint64_t held_from_lsn) {
  const std::lock_guard lock(mutex_);
  const std::array now{segments_begun, log_base, held_from_lsn};
  if (now == segments_kept_for_ || !checkpoints_) return;
  checkpoints_->set_log_base(log_base);
  if (checkpoints_->begin_to_tell_kept()) segments_kept_for_ = now;
}

uint64_t ServedArena::superfluous_index() const {
  const std::lock_guard lock(mutex_);
  return checkpoints_ ? checkpoints_->superfluous_index() : 0;
}

void ServedArena::end_checkpoints() {
  if (spilling_) spilling_->stop();
  // They are destroyed without the mutex, because they wait for their threads.
  std::unique_ptr<Checkpoints> ended;
  std::unique_ptr<ArchiveUpkeep> ended_upkeep;
  std::unique_ptr<IndexScheduler> ended_indexing;
  std::unique_ptr<Scrub> ended_scrub;
  const std::lock_guard lock(mutex_);
  ended = std::move(checkpoints_);
  ended_upkeep = std::move(archive_upkeep_);
  ended_indexing = std::move(indexing_);
  ended_scrub = std::move(scrub_);
  record_pause_ns_.store_relaxed(0);
}

void ServedArena::repair_from(PeerRepairs repairs) {
  const std::lock_guard lock(mutex_);
  if (scrub_) scrub_->repair_from(std::move(repairs));
}

void ServedArena::hurry_scrub() {
  const std::lock_guard lock(mutex_);
  if (scrub_) scrub_->hurry();
}

void ServedArena::suspect_history(uint64_t lsn) {
  const std::lock_guard lock(mutex_);
  if (scrub_) scrub_->suspect_history(lsn);
}

void ServedArena::shut() const {
  // Progress: the loop repeats only if an operator has lifted a quarantine meanwhile.
  for (uint64_t seen = gate(); seen & 1; seen = gate()) commit::Executor(store()).seal(seen >> 1);
}

void ServedArena::publish_state(arena::JournalState state, Code code) const {
  // Relaxed: the values are only displayed, or used to end a wait early.
  mapping().journal().error_code.store_relaxed(static_cast<uint64_t>(code));
  mapping().journal().state.store_relaxed(static_cast<uint64_t>(state));
  arena::notify(store().own_event(arena::kDurableEvent));
  arena::notify(store().own_event(arena::kQuorumEvent));
}

void ServedArena::await_demand(uint64_t ticket) {
  const int64_t now = base::monotonic_ns();
  const int64_t until = now + std::chrono::nanoseconds(config_.journal.flush_interval).count();
  const auto spin_ns = static_cast<int64_t>(1000 * config_.journal.spin_us);
  CASBOOK_TRACE(wait, base::kForDemand, until);
  if (spin_ns != 0 && was_demanded_)
    arena::spin_for(demand(), ticket, std::min(until, now + spin_ns));
  const auto end = arena::wait(demand(), ticket, until);
  was_demanded_ = end == arena::WaitEnd::notified;
  CASBOOK_TRACE(woken, base::kForDemand, static_cast<uint32_t>(end));
}

std::chrono::nanoseconds ServedArena::find_pause(uint64_t records) const {
  return std::chrono::nanoseconds(static_cast<int64_t>(records) * record_pause_ns_.load_relaxed());
}

void ServedArena::release_up_to(uint64_t lsn) {
  const std::lock_guard lock(releasing_);
  if (follower_ && lsn > follower_->next_lsn()) follower_->release_up_to(lsn);
}

Position ServedArena::position() const {
  const uint64_t end = log::log_end(store());
  if (end <= commit::kFirstLsn) return {};
  log::Record last;
  if (log::fetch(store(), end - 1, last) == log::Fetch::got) return last.position;
  return log::durable_position(store());
}

}  // namespace casbook::daemon
