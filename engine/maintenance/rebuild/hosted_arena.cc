#include "maintenance/rebuild/hosted_arena.h"

#include <algorithm>

#include "arena/event.h"
#include "base/assert.h"
#include "base/clock.h"
#include "commit/executor.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "log/terms.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/group_resize.h"
#include "maintenance/rebuild/memory_check.h"
#include "maintenance/rebuild/new_incarnation.h"
#include "maintenance/rebuild/stale_arena.h"
#include "migration/book/id_recall.h"
#include "node/announce.h"
#include "support/event_log.h"

namespace casbook::daemon {

using arena::ReplicaRole;

namespace {

constexpr std::chrono::microseconds kRingWait{200};
constexpr std::chrono::milliseconds kGrowthRoomWait{500};

uint64_t tolerated_lag_ms_of(const ClusterConfig& cluster) {
  constexpr std::chrono::milliseconds kToleratedLagMin{1000};
  return static_cast<uint64_t>(std::max(kToleratedLagMin, 2 * cluster.election_timeout).count());
}

// Steps are retried one by one, never a whole rebuild: sessions move into a file as soon as it has
// the name, and leave it only when it is retired.
template <class Step>
auto run_patiently(const std::function<bool()>& must_stop, const Step& step) {
  decltype(step()) result = Code::wait_cancelled;
  const auto done = retry_for_descriptor(
      [&] {
        result = step();
        return result ? Result<void>() : result.error();
      },
      must_stop);
  if (!done) result = done.error();
  return result;
}

}  // namespace

Result<arena::CreateRequest> plan_group_book(const Config& config) {
  auto request = plan_book(config);
  if (request) request->geometry.hash_seed = hash_seed_of(config.cluster);
  return request;
}

uint64_t digest_of(const journal::BookShape& shape) {
  return shape.is_resized() ? shape.founding_digest : journal::digest_cell_layout(shape.header);
}

struct HostedArena::Arena : ServedArena {
  using ServedArena::ServedArena;

  std::unique_ptr<replicate::Replica> replica;  // null: it has led, and waits to be replaced
  uint64_t first_lsn = 0;                       // the end of its log when this daemon took it
  std::optional<raft::LogEntry> resize_order;   // behind its last record; under the node's mutex
  bool awaits_log = false;                      // Its callers wait. The node's mutex guards this.

  Position without_resize_order(Position position) const {
    return resize_order ? std::min(position, Position{resize_order->last().value - 1}) : position;
  }
};

HostedArena::HostedArena(const Config& config, journal::Storage& storage,
                         const journal::JournalState& state)
    : config_(config), storage_(storage), state_(state) {}
HostedArena::~HostedArena() = default;

std::shared_ptr<HostedArena::Arena> HostedArena::current() const {
  const std::lock_guard lock(mutex_);
  return arena_;
}

std::shared_ptr<ServedArena> HostedArena::served() const { return current(); }

// --- having one ---

Result<std::shared_ptr<HostedArena::Arena>> HostedArena::open_arena() {
  auto locked = run_patiently([this] { return must_stop(); }, [&] { return lock_arena(config_, arena::Layouts::any); });
  if (!locked) return locked.error();
  auto arena = std::make_shared<Arena>(config_, std::move(*locked));
  const uint64_t id = log::journal_of(arena->store()).id;
  if (id != state_.journal_id)
    return Error{.code = Code::foreign_journal,
                 .detail = arena->mapping().path() + " does not belong to the journal in " +
                           storage_.describe()};
  return arena;
}

Result<void> HostedArena::begin_following(Arena& arena) {
  auto replica = replicate::Replica::open(arena.store(), *arena.core()->attachment);
  if (!replica) return replica.error();
  arena.replica = std::move(*replica);
  arena.first_lsn = arena.replica->next_lsn();
  const uint64_t layout = journal::digest_cell_layout(arena.mapping().header());
  if (founding_digest_ == 0) founding_digest_ = layout;
  const bool is_as_founded = !was_resized_ && layout == founding_digest_;
  if (auto held = arena.hold_ring(log::Follower::Start::end, is_as_founded ? 0 : founding_digest_);
      !held)
    return held;
  arena.release_up_to(arena.first_lsn);
  replicate::announce_leading_until(arena.store(), 1);
  replicate::announce_cluster(arena.store(), cluster_number(config_.cluster), config_.cluster.node);
  replicate::announce_role(arena.store(), ReplicaRole::following);
  replicate::announce_tolerated_lag(arena.store(), tolerated_lag_ms_of(config_.cluster));
  arena.publish_state(arena::JournalState::serving);
  arena.begin_service(storage_, state_.journal_id,
                      [this](Checkpoints& checkpoints) { equip(checkpoints); });
  arena.spilling()->repair_from(fetch_runs_);
  arena.repair_from(repairs_);
  return {};
}

Result<bool> HostedArena::attach() {
  if (auto loaded = load_founding_digest(); !loaded) return loaded.error();
  auto arena = open_arena();
  if (!arena) {
    const Code code = arena.error().code;
    const bool is_damaged = code == Code::damaged || code == Code::truncated;
    if (!is_damaged && code != Code::book_missing) return arena.error();
    const auto is_stale = distrust_files_on_disk(config_, state_.journal_id);
    if (!is_stale) return is_stale.error();
    if (!is_damaged && !*is_stale) return false;
    if (is_damaged)
      log_event(Severity::error, "arena_rejected", {{"error", arena.error().message()}});
    // Whoever is still attached pays no more into what nobody will keep.
    (void)arena::shut_damaged(config_.create.directory, config_.book);
    return false;
  }
  const auto role = static_cast<ReplicaRole>((*arena)->store().replication().role.load_relaxed());
  const bool is_kept = (*arena)->is_quarantined();  // until somebody destroys it
  const bool has_led = !is_kept && (role != ReplicaRole::following || (*arena)->is_open());
  // With the last daemon's leader, `health` would pass before this one takes part.
  replicate::announce_leader((*arena)->store(), {});
  if (!has_led) {
    if (auto done = begin_following(**arena); !done) return done.error();
  } else {
    // Whoever is attached pays no more into what nobody will keep.
    replicate::announce_leading_until((*arena)->store(), 1);
    (*arena)->shut();
  }
  install(std::move(*arena));
  return !has_led;
}

Result<void> HostedArena::serve_until_rebuilt(const raft::Log& log) {
  const auto arena = current();
  if (!arena || arena->replica || !arena->store().is_replicated()) return {};
  replicate::announce_role(arena->store(), ReplicaRole::sealed);
  arena->awaits_log = true;
  return admit_callers(*arena, log);
}

// The followers alone can make an entry durable, so a former leader's log may still lack it.
Result<void> HostedArena::admit_callers(Arena& arena, const raft::Log& log) {
  if (!arena.awaits_log || !replicate::continues_arena(log, arena.store())) return {};
  arena.awaits_log = false;
  arena.core()->attachment->take_over_the_dead();
  // Callers take the journal's subscription as the proof that a daemon lives.
  if (auto held = arena.hold_ring(log::Follower::Start::end); !held) return held;
  introduce_daemon(arena.mapping().journal(), storage_.describe());
  arena.publish_state(arena::JournalState::serving);
  return {};
}

// Checkpoints are of committed records, also where it is not known yet what is committed.
Result<uint64_t> HostedArena::lsn_to_build(Position committed) const {
  auto names = journal::list_checkpoints(storage_);
  if (!names) return names.error();
  uint64_t lsn = committed.lsn();
  for (const std::string& name : *names)
    lsn = std::max(lsn, journal::checkpoint_position(name).value_or(Position{}).lsn());
  return lsn;
}

// A node begins each segment with the shape of the one before, so segments tell how the group was
// founded, and checkpoints what has become of it. Read before the node's threads change the
// journal.
Result<void> HostedArena::load_founding_digest() {
  const auto segments = journal::list_segments(storage_, state_.journal_id);
  if (!segments) return segments.error();
  if (!segments->empty()) {
    founded_shape_ = segments->back().header.shape;
    founding_digest_ = digest_of(founded_shape_);
  }
  was_resized_ = journal::has_resized_checkpoint(storage_);
  return {};
}

Result<void> HostedArena::rebuild(Position committed) {
  if (const auto old = current()) {
    old->end_checkpoints();
    replicate::announce_role(old->store(), ReplicaRole::sealed);
  }
  return exchange(committed, WithoutRoom::wait);
}

Result<void> HostedArena::rebuild_quarantined(Position committed) {
  CASBOOK_ASSERT(current());
  current()->end_checkpoints();
  auto rebuilt = exchange(committed, WithoutRoom::fail);
  const std::lock_guard lock(mutex_);
  is_exchanged_ = false;
  return rebuilt;
}

Result<void> HostedArena::exchange(Position committed, WithoutRoom without_room) {
  const int64_t begun = base::monotonic_ns();
  {
    const std::lock_guard lock(mutex_);
    is_exchanged_ = true;
  }
  auto request = plan_group_book(config_);
  if (!request) return request.error();
  auto lsn = lsn_to_build(committed);
  if (!lsn) return lsn.error();
  const auto source =
      run_patiently([this] { return must_stop(); },
                    [&] { return find_source(storage_, state_.journal_id, *request, *lsn); });
  if (!source) return source.error();
  auto rebuilt = replace(*source, ReplicaRole::following);
  if (!rebuilt && rebuilt.error().code == Code::no_memory && current() &&
      without_room == WithoutRoom::wait)
    rebuilt = replace_without_room(*source);
  if (!rebuilt) return rebuilt.error();
  auto arena = open_arena();
  if (!arena) return arena.error();
  if (auto done = begin_following(**arena); !done) return done;
  log_event(Severity::info, "book_rebuilt",
            {{"book", config_.book},
             {"position", rebuilt->last.value},
             {"records", rebuilt->records},
             {"ms", (base::monotonic_ns() - begun) / 1'000'000}});
  install(std::move(*arena));
  return {};
}

Result<journal::Replayed> HostedArena::replace(const ArenaSource& source, ReplicaRole role) {
  const auto old = current();
  const FollowerArenaOptions options{.promised_term = state_.reserved_term,
                                     .cluster = cluster_number(config_.cluster),
                                     .node = config_.cluster.node,
                                     .replaced = old ? &old->store() : nullptr,
                                     .role = role,
                                     .tolerated_lag_ms = tolerated_lag_ms_of(config_.cluster)};
  return run_patiently([this] { return must_stop(); },
                       [&] { return build_follower(storage_, source, options); });
}

// Sessions leave a file only for another. The stand-in is sealed, so the next daemon replaces it
// too.
Result<void> HostedArena::put_stand_in(const arena::CreateRequest& book) {
  const auto request = plan_stand_in(book);
  if (!request) return request.error();
  const auto old = current();
  std::shared_ptr<Arena> stand_in;
  if (replace({state_.journal_id, 0, *request}, ReplicaRole::sealed)) {
    auto opened = open_arena();
    if (!opened) return opened.error();
    stand_in = std::move(*opened);
    if (auto held = stand_in->hold_ring(log::Follower::Start::end); !held) return held;
  } else {
    // Not even that fits: the name leads nowhere meanwhile.
    replicate::announce_retired(old->store());
    if (auto gone = arena::destroy(book.directory, book.name); !gone) return gone;
  }
  const std::lock_guard lock(mutex_);
  arena_ = std::move(stand_in);
  arena::notify(old->demand());  // the collector holds it while it sleeps
  return {};
}

// The node votes and keeps the log meanwhile.
Result<journal::Replayed> HostedArena::replace_without_room(const ArenaSource& source) {
  if (auto put = put_stand_in(source.request); !put) return put.error();
  // Progress: that of the processes which have the old file open.
  if (!await_room(source.request, {source.header.doublings}, [this] { return must_stop(); }))
    return Code::wait_cancelled;
  // The journal may double further tables.
  Result<journal::Replayed> rebuilt = Code::wait_cancelled;
  const auto done = retry_for_room([&] {
    rebuilt = replace(source, ReplicaRole::following);
    return rebuilt ? Result<void>() : rebuilt.error();
  });
  return done ? rebuilt : done.error();
}

void HostedArena::install(std::shared_ptr<Arena> arena) {
  std::shared_ptr<Arena> before;  // let go without the mutex
  const std::lock_guard lock(mutex_);
  before = std::exchange(arena_, std::move(arena));
  is_exchanged_ = false;
}

void HostedArena::equip(Checkpoints& checkpoints) const {
  if (synced_lsn_) checkpoints.wait_for_journal(synced_lsn_);
  checkpoints.spare_segments(holds_);
  checkpoints.set_log_base(0);  // until the node says what its log has forgotten
}

void HostedArena::tie_to_log(std::function<uint64_t()> synced_lsn,
                             const journal::SegmentHolds* holds) {
  synced_lsn_ = std::move(synced_lsn), holds_ = holds;
  if (arena_ && arena_->checkpoints()) equip(*arena_->checkpoints());
}

void HostedArena::tie_to_peers(FetchRuns fetch_runs, PeerRepairs repairs) {
  fetch_runs_ = std::move(fetch_runs);
  repairs_ = std::move(repairs);
  if (arena_) arena_->repair_from(repairs_);
  if (arena_ && arena_->spilling()) arena_->spilling()->repair_from(fetch_runs_);
}

// --- the book's work ---

// The other hosts have grown, so this one can only wait. It votes and keeps the log meanwhile.
Result<void> HostedArena::retry_for_room(const std::function<Result<void>()>& step) {
  Result<void> done = step();
  // Progress: the operator's, who frees memory or stops the daemon.
  while (!done && (done.error().code == Code::no_memory || done.error().code == Code::no_space)) {
    lacks_room_.store_relaxed(1);
    raise_trouble({.name = "no_room_for_book",
                   .text = "the cluster's book has grown, and this host can neither follow nor lead "
                           "until it has room: " + done.error().detail});
    std::this_thread::sleep_for(kGrowthRoomWait);
    done = must_stop() ? Result<void>(Code::wait_cancelled) : step();
  }
  if (!lacks_room()) return done;
  clear_troubles("no_room_for_book");
  lacks_room_.store_relaxed(0);
  return done;
}

Result<void> HostedArena::apply(const raft::LogEntry& entry) {
  const auto arena = current();
  if (!arena->spilling()->may_apply(entry.body)) return Code::backpressure;
  if (!journal::decode_resize_order(entry.body) ||
      entry.first_lsn != log::log_end(arena->store())) {
    auto applied = retry_for_room([&] { return arena->replica->apply(entry); });
    // The journal has the entry. One that a host alone wrote may be larger than this ring.
    if (!applied) arena->release_up_to(arena->replica->next_lsn());
    return applied;
  }
  const int64_t begun = base::monotonic_ns();
  auto resized = apply_resize_order(*arena, entry);
  if (resized)
    log_event(Severity::info, "book_resized",
              {{"book", config_.book},
               {"position", entry.last().value},
               {"ms", (base::monotonic_ns() - begun) / 1'000'000}});
  else if (resized.error().code != Code::wait_cancelled)
    log_event(Severity::error, "book_not_resized",
              {{"error", resized.error().message()},
               {"hint",
                "the cluster has resized the book, but this host could not. Fix the error, then "
                "start this daemon again"}});
  return resized;
}

Result<void> HostedArena::apply_resize_order(Arena& arena, const raft::LogEntry& entry) {
  arena.end_checkpoints();
  if (auto equal = MemoryCheck(arena.store(), storage_, state_.journal_id).compare_idle_book();
      !equal)
    return equal;
  const bool is_conversion = !arena.mapping().geometry().is_converted() &&
                             journal::decode_resize_order(entry.body)->former_window_ms == 0;
  const auto is_stopping = [this] { return must_stop(); };
  const auto gather = [&] { return repairs_.gather_history(arena.store(), is_stopping); };
  const auto write = [&] {
    if (auto removed = remove_damaged_checkpoints_after(storage_, entry.last()); !removed)
      return removed;
    if (is_conversion)
      if (auto gathered = migration::await_history(arena.core(), gather, is_stopping); !gathered)
        return gathered;
    return checkpoint_resized_book(
        config_, arena.core(), entry, storage_,
        {.journal_id = state_.journal_id, .shape = {.founding_digest = founding_digest_}});
  };
  const auto write_patiently = [&] { return run_patiently(is_stopping, write); };
  if (auto written = retry_for_room(write_patiently); !written) return written;
  base::fault_point(base::FaultPoint::resize_after_checkpoint);
  was_resized_ = true;
  if (auto rebuilt = rebuild(entry.last()); !rebuilt) return rebuilt;
  move_subscribers(arena.store(), current()->store());
  if (is_conversion)
    log_event(Severity::info, "book_upgraded", {{"book", config_.book}, {"format", uint64_t{arena::kFormatVersion}}});
  return {};
}

Position HostedArena::append_resize_order(const journal::ResizeOrder& order) {
  const auto arena = current();
  const Position position = Position::of(arena->term(), log::log_end(arena->store()));
  arena->resize_order = raft::LogEntry{.term = position.term(),
                                       .first_lsn = position.lsn(),
                                       .count = 1,
                                       .body = journal::encode_resize_order(order, position)};
  return position;
}

Result<void> HostedArena::promote(uint64_t term, std::optional<int64_t> clock_shift_ns) {
  const auto arena = current();
  // No term is opened that is not on disk: consensus saw to that.
  log::set_journal(arena->store(), {state_.journal_id, term});
  if (auto opened = arena->replica->promote(term); !opened) return opened.error();
  // No session pays here yet: the lead is not proven.
  log::LogWriter& writer = arena->replica->writer();
  const auto make_room = [this]() -> Result<void> {
    std::this_thread::sleep_for(kRingWait);  // the collector drains it
    return must_stop() ? Result<void>(Code::wait_cancelled) : Result<void>();
  };
  auto done = begin_incarnation_if_due(writer, founded_shape_, make_room);
  if (done) done = restart_clocks(arena->store(), writer, make_room, clock_shift_ns);
  if (!done && done.error().code == Code::not_leader) done = {};  // deposed: the node sees to it
  if (done) replicate::announce_role(arena->store(), ReplicaRole::leading);
  return done;
}

transport::Digest HostedArena::make_digest(const replicate::DigestPlan& plan, raft::Log& log) {
  const auto arena = current();
  return digests_.make(arena->store(), log, plan);
}

replicate::Comparison HostedArena::compare(const transport::Digest& digest, raft::Log& log) {
  const auto arena = current();
  if (!arena->shape().is_resized() || digest.position.lsn() >= arena->first_lsn)
    return digests_.compare(arena->store(), log, digest);
  // The leader may have summed cells of the layout before.
  transport::Digest of_entries = digest;
  of_entries.blocks.clear();
  return digests_.compare(arena->store(), log, of_entries);
}

std::string HostedArena::where(const replicate::Divergence& divergence) const {
  const auto arena = current();
  return arena ? divergence.where(arena->store()) : std::string();
}

void HostedArena::stop_jobs() {
  if (const auto arena = current()) arena->end_checkpoints();
}

void HostedArena::stop() {
  stop_jobs();
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
}

bool HostedArena::must_stop() const {
  const std::lock_guard lock(mutex_);
  return is_stopping_;
}

bool HostedArena::has_lost_file() const {
  const std::lock_guard lock(mutex_);
  return arena_ && !is_exchanged_ && !arena_->mapping().name().holds();
}

void HostedArena::mark_clean() {
  {
    const std::lock_guard lock(mutex_);
    is_clean_ = true;
  }
  if (const auto arena = current())
    replicate::announce_role(arena->store(), ReplicaRole::following);
}

void HostedArena::wake_demand() {
  if (const auto arena = current()) arena::notify(arena->demand());
}

void HostedArena::tell_journal(arena::JournalState state, Code code) {
  if (const auto arena = current()) arena->publish_state(state, code);
}

HostedArena::Lines HostedArena::lines() const {
  const auto arena = current();
  if (!arena) return {};
  const arena::Mapping& mapping = arena->store().mapping();
  return {arena, &mapping.journal(), &mapping.replication()};
}

// --- as the node sees it ---

void HostedArena::seal(uint64_t term) {
  const auto arena = current();
  // A term that was not opened yet: whoever opens it looks once more.
  if (!arena || arena->term() < term) return;
  commit::Executor(arena->store()).seal(term);
  const std::lock_guard lock(mutex_);
  if (!is_clean_) replicate::announce_role(arena->store(), ReplicaRole::sealed);
}

void HostedArena::resume_following() {
  const auto arena = current();
  CASBOOK_ASSERT(arena && arena->replica);
  arena->resize_order.reset();  // It is applied from the log, as on every follower.
  arena->replica->resume();
  replicate::announce_role(arena->store(), ReplicaRole::following);
}

Result<bool> HostedArena::take(uint64_t from_lsn, uint64_t bytes_max, raft::LogEntry& entry) {
  const auto arena = current();
  if (!arena || !arena->replica) return false;
  if (arena->resize_order && arena->resize_order->first_lsn == from_lsn) {
    entry = *arena->resize_order;
    return true;
  }
  auto taken = arena->replica->take(from_lsn, bytes_max);
  if (!taken) return taken.error();
  if (taken->count == 0) return false;
  entry = std::move(*taken);
  return true;
}

int64_t HostedArena::find_pause_ns(uint64_t records) const {
  const auto arena = current();
  return arena ? arena->find_pause(records).count() : 0;
}

uint64_t HostedArena::end_lsn() const {
  const auto arena = current();
  if (arena && arena->resize_order) return arena->resize_order->first_lsn + 1;
  return arena ? log::log_end(arena->store()) : 1;
}

replicate::Waits HostedArena::waits() const {
  const auto arena = current();
  return arena ? replicate::what_is_waited_for(arena->store()) : replicate::Waits::for_nothing;
}

bool HostedArena::is_undone(Position position) const {
  const auto arena = current();
  return arena && log::standing_of(arena->store(), position) == log::Standing::undone;
}

void HostedArena::tell_quorum(Position position) {
  if (const auto arena = current())
    log::publish_quorum(arena->store(), arena->without_resize_order(position));
}

void HostedArena::tell_durable(Position position) {
  const auto arena = current();
  if (!arena) return;
  position = arena->without_resize_order(position);
  log::publish_durable(arena->store(), position);
  arena->release_up_to(position.lsn() + 1);
}

void HostedArena::tell_committed(const raft::Log& log, uint64_t index) {
  const auto arena = current();
  if (!arena) return;
  (void)!admit_callers(*arena, log);  // After a failure, they wait for the rebuilt arena.
  replicate::announce_committed(arena->store(), log, index);
}

void HostedArena::tell_leader(const std::optional<raft::Server>& leader, uint64_t term) {
  const auto arena = current();
  if (!arena) return;
  replicate::announce_leader(
      arena->store(), {.node = leader ? leader->id : 0,
                       .term = term,
                       .address = leader ? std::string_view(leader->address) : std::string_view()});
}

void HostedArena::tell_leading_until(int64_t ns) {
  if (const auto arena = current())
    replicate::announce_leading_until(arena->store(),
                                      static_cast<uint64_t>(std::max<int64_t>(ns, 1)));
}

uint64_t HostedArena::confirm_asked() const {
  const auto arena = current();
  return arena ? replicate::asked_round(arena->store()) : 0;
}

void HostedArena::tell_confirmed(uint64_t asked) {
  if (const auto arena = current()) replicate::announce_confirmed(arena->store(), asked);
}

void HostedArena::quarantine(const std::optional<replicate::Divergence>& divergence) {
  const auto arena = current();
  if (!arena) return;
  commit::Executor(arena->store()).raise_quarantine(arena->term());
  arena->shut();
  if (divergence) replicate::announce_diverged(arena->store(), divergence->position);
  replicate::announce_leading_until(arena->store(), 1);
  replicate::announce_role(arena->store(), ReplicaRole::quarantined);
}

}  // namespace casbook::daemon
