#include "maintenance/rebuild/build_arena.h"

#include <algorithm>

#include "arena/bad_block.h"
#include "base/clock.h"
#include "base/error.h"
#include "commit/executor.h"
#include "journal/restore_terms.h"
#include "lease/leases.h"
#include "log/durable.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/new_incarnation.h"
#include "maintenance/upkeep/clock_watch.h"
#include "maintenance/upkeep/spill_scheduler.h"
#include "node/announce.h"
#include "support/event_log.h"

namespace casbook::daemon {

using base::error_of;
using base::FaultPoint;
using journal::Replayed;
using journal::Storage;

namespace {

Error damaged(const Storage& storage, const std::string& what) {
  return error_of(Code::damaged, storage.describe() + ": " + what);
}

Result<Replayed> load_cells(const Storage& storage, const ArenaSource& source,
                            const commit::Store& store, const journal::BeforeEntry& before_entry) {
  const Position position{source.header.position};
  const uint64_t from = position.lsn() + 1;
  if (!source.checkpoint.empty())
    if (auto loaded = journal::load_checkpoint(storage, source.checkpoint, store); !loaded)
      return loaded.error();
  Result<Replayed> replayed =
      Replayed{.end = {.index = source.header.index, .term = position.term(), .next_lsn = from}};
  if (source.has_segments && from <= source.to_lsn)
    replayed =
        journal::replay(store, storage, source.journal_id, from, source.to_lsn, before_entry);
  if (!replayed) return replayed;
  replayed->last = std::max(replayed->last, position);
  if (source.to_lsn == kWholeJournal || replayed->has_met_resize ||
      replayed->last.lsn() == source.to_lsn)
    return replayed;
  return damaged(storage, "expected records up to lsn " + std::to_string(source.to_lsn) +
                              ", but the last one is at lsn " +
                              std::to_string(replayed->last.lsn()));
}

Result<void> open_and_journal(const commit::Store& store, const ArenaSource& source, uint64_t term,
                              journal::Appender& appender, const LastCommits& last_commits) {
  auto follower =
      log::Follower::open(store, {}, log::kJournalFollower, log::FullPolicy::refuse_payments,
                          log::Follower::Start::oldest);
  if (!follower) return follower.error();
  commit::Executor(store).open(term);
  base::fault_point(FaultPoint::recover_after_open);  // N2
  const auto journal_all = [&] { return journal_all_records(store, appender, *follower); };
  log::LogWriter writer(store, 0);
  if (auto begun = begin_incarnation_if_due(writer, source.header.shape, journal_all); !begun)
    return begun;
  if (auto restarted = restart_clocks(store, writer, journal_all); !restarted) return restarted;
  if (last_commits) {
    if (auto committed = last_commits(writer); !committed) return committed;
    commit::Executor(store).seal(term);
  }
  return journal_all();
}

}  // namespace

Result<ArenaSource> find_source(const Storage& storage, uint64_t journal_id,
                                const arena::CreateRequest& wanted, uint64_t to_lsn) {
  ArenaSource source{.journal_id = journal_id, .to_lsn = to_lsn, .request = wanted};
  const auto names = journal::list_checkpoints(storage);
  if (!names) return names.error();
  Error lack = damaged(storage,
                       "there is no valid checkpoint, and the journal does not reach back to the "
                       "book's first record. See 'A damaged disk' in runbook.md");
  for (const std::string& name : *names) {
    auto header = journal::read_checkpoint_header(storage, name);
    auto verified = header ? journal::verify_checkpoint(storage, name)
                           : Result<journal::CheckpointInfo>(header.error());
    if (!verified) {
      if (verified.error().code == Code::format_newer) return verified.error();
      // An unreadable checkpoint may be intact, so report the read error rather than its absence.
      if (verified.error().code == Code::io_error || arena::is_bad_block(verified.error()))
        lack = verified.error();
      log_event(Severity::error, "checkpoint_unsound",
                {{"name", name}, {"error", verified.error().message()}});
      continue;
    }
    if (header->journal_id != journal_id)
      return Error{.code = Code::foreign_journal,
                   .detail = storage.describe() + "/" + name + " belongs to another journal"};
    if (Position{header->position}.lsn() > to_lsn) continue;
    source.checkpoint = name, source.header = *header;
    break;
  }
  // Segments before the checkpoint are not needed, so they may be missing or damaged.
  const uint64_t from = source.checkpoint.empty() ? 0 : Position{source.header.position}.lsn() + 1;
  auto segments = journal::list_segments(storage, journal_id, from);
  if (!segments) return segments.error();
  source.has_segments = !segments->empty();
  if (source.checkpoint.empty() && !source.has_segments && names->empty()) return source;
  if (source.checkpoint.empty() && (!source.has_segments || segments->front().header.next_lsn != 1))
    return lack;
  const journal::BookShape& shape =
      source.checkpoint.empty() ? segments->front().header.shape : source.header.shape;
  auto request = journal::request_of(shape, wanted.directory);
  if (!request) return request.error();
  if (request->name != wanted.name)
    return Error{.code = Code::foreign_journal,
                 .detail = storage.describe() + " is the journal of the book " + request->name +
                           ", not of " + wanted.name};
  source.request = *request;
  if (auto settled = settle_rights(source.request, wanted); !settled) return settled.error();
  return source;
}

Result<void> expect_recoverable(const Storage& storage, const ArenaSource& source) {
  if (source.checkpoint.empty() && !source.has_segments)
    return damaged(storage, "there is no checkpoint or journal segment to rebuild the book from");
  const uint64_t from = Position{source.header.position}.lsn() + 1;
  auto segments = journal::list_segments(storage, source.journal_id, from);
  if (!segments) return segments.error();
  journal::EntryReader reader(storage, std::move(*segments));
  for (;;) {
    auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) return {};
  }
}

Result<Replayed> load_arena(const Storage& storage, const ArenaSource& source,
                            arena::Mapping& mapping, BookUse use) {
  commit::Store::format_cells(mapping);
  const commit::Store store(mapping);
  const BuiltBookRuns runs(storage.describe(), source.journal_id);
  auto loaded = load_cells(storage, source, store, [&](std::span<const std::byte> body) {
    return use == BookUse::served ? runs.before_entry(store, body) : Result<void>();
  });
  if (!loaded) return loaded;
  if (use == BookUse::served)
    if (auto settled = runs.settle(store, source.request); !settled) return settled.error();
  publish_journal_directory(mapping.journal(), storage.describe());
  const Position last = loaded->last;
  // A cluster's empty book is in the first term, which has no leader. A single host opens it.
  if (last.value == 0 && source.to_lsn != kWholeJournal) {
    commit::Store::format_log(mapping, false, commit::kFirstPosition);
    return loaded;
  }
  commit::Store::format_log(mapping, false, Position::of(last.term(), last.lsn() + 1));
  arena::ControlLines& control = mapping.control();
  for (uint32_t i = 0; i < kTermStarts; ++i)
    control.term_starts[i].initialise(source.header.term_starts[i]);
  for (const Position& start : loaded->terms)
    control.term_starts[start.term() % kTermStarts].initialise(start.value);
  control.durable.initialise(last.value);
  return loaded;
}

Result<void> restart_clocks(const commit::Store& store, log::LogWriter& writer,
                            const std::function<Result<void>()>& make_room,
                            std::optional<int64_t> shift_ns) {
  lease::Leases leases(store, {});
  // Progress: each round renews some leases or frees space in the ring.
  for (uint64_t at = 0;;) {
    const auto next = leases.restart_ttls(writer, at, base::wall_clock_ms(), shift_ns);
    if (next && *next == 0) break;
    if (next)
      at = *next;
    else if (next.error().code != Code::backpressure)
      return next.error();
    else if (auto made = make_room(); !made)
      return made;
  }
  book::Age(store, book::Tables(store)).resume(writer, read_host_clock());
  return {};
}

Result<Replayed> build_follower(const Storage& storage, const ArenaSource& source,
                                const FollowerArenaOptions& options) {
  Result<Replayed> loaded = Replayed{};
  const auto fill = [&](arena::Mapping& mapping) -> Result<void> {
    const bool is_stand_in = options.role == arena::ReplicaRole::sealed;
    loaded = load_arena(storage, source, mapping, is_stand_in ? BookUse::scratch : BookUse::served);
    if (!loaded) return loaded.error();
    const commit::Store store(mapping);
    log::set_journal(store, {source.journal_id, options.promised_term});
    mapping.replication().quorum.initialise(loaded->last.value);
    replicate::announce_cluster(store, options.cluster, options.node);
    replicate::announce_leading_until(store, 1);
    replicate::announce_role(store, options.role);
    replicate::announce_tolerated_lag(store, options.tolerated_lag_ms);
    if (options.replaced) replicate::inherit_leader(store, *options.replaced);
    base::fault_point(FaultPoint::follower_arena_filled);  // N4
    return {};
  };
  const auto replaced = arena::replace(source.request, fill, [&]() -> Result<void> {
    if (options.replaced) replicate::announce_retired(*options.replaced);
    return {};
  });
  if (!replaced) return replaced.error();
  return loaded;
}

Result<Recovery> recover_into(arena::Mapping& mapping, Storage& storage, const ArenaSource& source,
                              journal::JournalState& state, const journal::AppenderOptions& options,
                              const LastCommits& last_commits) {
  auto loaded = load_arena(storage, source, mapping, BookUse::served);
  if (!loaded) return loaded.error();
  base::fault_point(FaultPoint::recover_after_load);
  const uint64_t term = state.reserved_term + 1;
  if (term >= kTermMax) return journal::no_term_left();
  if (auto promised = promise_term(storage, state, term + 1); !promised)
    return promised.error();  // N1
  const commit::Store store(mapping);
  log::set_journal(store, {state.journal_id, state.reserved_term});
  const journal::BookShape shape{.header = mapping.header(),
                                 .owner = source.request.owner.value_or(getuid()),
                                 .group = source.request.group.value_or(getgid()),
                                 .mode = source.request.mode.value_or(arena::kModeDefault)};
  auto appender = journal::Appender::open(storage, state.journal_id, shape, loaded->end, options);
  if (!appender) return appender.error();
  if (auto journaled = open_and_journal(store, source, term, **appender, last_commits); !journaled)
    return journaled.error();
  base::fault_point(FaultPoint::recover_before_rename);  // N3
  return Recovery{std::move(*loaded), std::move(*appender)};
}

Result<Recovery> build_alone(Storage& storage, const ArenaSource& source,
                             journal::JournalState& state, const journal::AppenderOptions& options,
                             const LastCommits& last_commits) {
  Result<Recovery> recovery = Recovery{};
  const auto created = arena::create(source.request, [&](arena::Mapping& mapping) -> Result<void> {
    recovery = recover_into(mapping, storage, source, state, options, last_commits);
    return recovery ? Result<void>() : recovery.error();
  });
  if (!created) return created.error();
  return recovery;
}

Result<void> journal_all_records(const commit::Store& store, journal::Appender& appender,
                                 log::Follower& follower) {
  // Progress: each round waits for the disk to complete a write.
  while (appender.next_lsn() < log::log_end(store) || !appender.is_settled()) {
    auto taken = appender.take(store);
    if (!taken) return taken.error();
    if (*taken == journal::Appender::Taken::no_segment) {
      if (auto prepared = appender.prepare_spare(); !prepared) return prepared;
    }
    if (appender.is_settled()) continue;
    if (auto completed = appender.complete(); !completed) return completed;
  }
  log::publish_durable(store, appender.durable());
  follower.release_up_to(appender.durable().lsn() + 1);
  return {};
}

Result<void> promise_term(Storage& storage, journal::JournalState& state, uint64_t term) {
  if (term <= state.reserved_term) return {};
  journal::JournalState promised = state;
  promised.reserved_term = std::min<uint64_t>(term, kTermMax);
  if (auto written = journal::write_state(storage, promised); !written) return written;
  base::fault_point(FaultPoint::serve_after_state);
  state = promised;
  return {};
}

}  // namespace casbook::daemon
