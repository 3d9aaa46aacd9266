#include "migration/host/conversion.h"

#include <algorithm>

#include "base/clock.h"
#include "base/error.h"
#include "history/archive.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/build_arena.h"
#include "maintenance/rebuild/next_file.h"
#include "maintenance/rebuild/opening.h"
#include "maintenance/rebuild/point_in_time.h"
#include "maintenance/upkeep/table_growth.h"
#include "migration/book/former_arena.h"
#include "migration/book/id_recall.h"
#include "migration/book/twin_accounts.h"
#include "migration/host/unserved_book.h"
#include "support/event_log.h"

namespace casbook::migration {

namespace {

using base::error_of;
using base::FaultPoint;
using daemon::Config;

// An empty file in the directory of an archive to which the daemon added nothing.
constexpr const char* kPausedArchive = "paused";
// These are upper estimates for ordinary books.
constexpr uint64_t kArchivedRecordBytes = 200;
constexpr uint64_t kCheckpointAccountBytes = 400;

// Returns the newest state of a journal, unless that is converted or there is none.
std::optional<journal::CheckpointHeader> find_former_state(const journal::Storage& storage) {
  const auto starts = daemon::list_starts(storage);
  if (!starts || starts->front().shape.header.geometry.is_converted()) return std::nullopt;
  return starts->front();
}

std::string advise_removal(const Config& config) {
  return "remove it with `casbook destroy " + config.book + "`";
}

Error describe_foreign_arena(const FormerArena& arena, const Config& config) {
  return error_of(Code::foreign_journal,
                  arena.path() + " does not belong to the journal in " + config.journal.directory +
                      ". Check journal.directory, or " + advise_removal(config));
}

Result<void> expect_arena_of(const FormerArena& arena, uint64_t journal_id, const Config& config) {
  if (arena.journal_id() != journal_id && arena.plan_copy())
    return describe_foreign_arena(arena, config);
  if (!arena.is_quarantined()) return {};
  return error_of(Code::quarantined,
                  arena.path() + " is quarantined. Lift that with the earlier release, or " +
                      advise_removal(config) + ", so that it is rebuilt from the journal");
}

uint64_t count_new_segment_bytes(const Config& config) {
  return journal::kSegmentBytesMin + 2 * config.journal.segment_bytes;
}

// Two books exist at once: the former one from the journal, and the converted one. The disk's
// figure is a lower bound, because the rest is known only after the replay.
Result<void> expect_room(const Config& config, const journal::CheckpointHeader& state,
                         const std::optional<FormerArena>& arena) {
  const auto request = journal::request_of(state.shape, config.create.directory);
  if (!request) return request.error();
  const uint64_t book_bytes = daemon::count_book_bytes(*request, {state.doublings});
  const uint64_t bytes = 2 * book_bytes - std::min(book_bytes, arena ? arena->count_bytes() : 0);
  if (auto fits = expect_memory_room(request->directory, bytes); !fits) return fits;
  return expect_disk_room(config.journal.directory, count_new_segment_bytes(config));
}

Result<void> begin_archive(const std::string& directory) {
  const auto archive = journal::DirectoryStorage::open(history::archive_path(directory));
  if (!archive) return archive.error();
  return (*archive)->has(kPausedArchive) ? (*archive)->remove(kPausedArchive) : Result<void>();
}

class HostConversion {
 public:
  HostConversion(const Config& config, journal::DirectoryStorage& storage,
                 journal::JournalState state, std::optional<FormerArena> arena)
      : config_(config), storage_(storage), state_(state), arena_(std::move(arena)) {}

  Result<uint64_t> run(const journal::CheckpointHeader& start,
                       std::span<const std::string> renames) {
    Result<void> done = daemon::expect_journal_of({}, storage_, state_);
    if (done && arena_) done = expect_arena_of(*arena_, state_.journal_id, config_);
    if (done) done = expect_room(config_, start, arena_);
    if (done && arena_) done = take_over_arena();
    if (done) done = load_former_book(renames);
    if (done) done = expect_no_twins(former_->store);
    if (done) done = expect_room_on_disk();
    if (done && arena_) done = arena::destroy(config_.create.directory, config_.book);
    if (!done) return done.error();
    arena_.reset();
    base::fault_point(FaultPoint::convert_after_remove);
    if (auto converted = convert_journal(); !converted) return converted.error();
    base::fault_point(FaultPoint::convert_after_install);
    former_.reset();
    return build_closed_arena();
  }

 private:
  journal::AppenderOptions appender_options() const {
    return {.segment_bytes = config_.journal.segment_bytes};
  }

  Result<daemon::ArenaSource> find_source() const {
    const auto wanted = daemon::plan_book(config_);
    return wanted ? daemon::find_source(storage_, state_.journal_id, *wanted) : wanted.error();
  }

  // A stale or damaged arena is given up, as at any start.
  Result<void> take_over_arena() {
    const auto copy = arena_->copy();
    const auto sound = copy ? daemon::check_ring((*copy)->store, storage_) : copy.error();
    if (!sound) {
      const Code code = sound.error().code;
      if (code == Code::book_missing) {
        log_event(daemon::Severity::info, "arena_stale", {{"path", arena_->path()}});
        return {};
      }
      if (code != Code::damaged && code != Code::truncated) return sound.error();
      log_event(daemon::Severity::error, "arena_rejected", {{"error", sound.error().message()}});
      return {};
    }
    const commit::Store& store = (*copy)->store;
    if (auto journaled = journal_tail(store); !journaled) return journaled;
    base::fault_point(FaultPoint::convert_after_tail);
    subscribers_ = log::list_followers(store);
    const auto read = daemon::expect_subscribers_caught_up(store, daemon::Subscribers::all);
    if (read) return {};
    return base::reword(read.error(), read.error().detail + ", using the earlier release");
  }

  // The new segment has the shape of the last one, so that it differs only by its records.
  Result<void> journal_tail(const commit::Store& store) {
    if (log::durable_position(store).lsn() + 1 == log::log_end(store)) return {};
    const auto end = daemon::find_durable_end(store, storage_);
    const auto segments = end ? journal::list_segments(storage_, state_.journal_id) : end.error();
    if (!segments) return segments.error();
    if (segments->empty()) return error_of(Code::damaged, storage_.describe() + " has no segment");
    auto follower =
        log::Follower::open(store, {}, log::kJournalFollower, log::FullPolicy::refuse_payments,
                            log::Follower::Start::oldest);
    if (!follower) return follower.error();
    const auto appender = journal::Appender::open(
        storage_, state_.journal_id, segments->back().header.shape, *end, appender_options());
    return appender ? daemon::journal_all_records(store, **appender, *follower) : appender.error();
  }

  Result<void> load_former_book(std::span<const std::string> renames) {
    auto source = find_source();
    if (!source) return source.error();
    source_ = std::move(*source);
    auto end = load(false, renames);
    // The converted book continues from a record, and a new term adds one.
    if (end && end->position().value == 0) end = load(true, renames);
    if (!end) return end.error();
    end_ = *end;
    // The converted journal begins after every segment, also after one that has no entry yet.
    const auto names = storage_.list();
    if (!names) return names.error();
    for (const std::string& name : *names)
      end_.segment = std::max(end_.segment, journal::segment_number(name).value_or(0));
    return {};
  }

  Result<journal::JournalEnd> load(bool needs_term, std::span<const std::string> renames) {
    former_.reset();
    auto mapping = arena::create_private(source_.request);
    if (!mapping) return mapping.error();
    former_ = std::make_shared<api::Core>(std::move(*mapping));
    return needs_term || !renames.empty() ? replay_and_rename(renames) : replay_journal();
  }

  Result<journal::JournalEnd> replay_journal() const {
    const auto loaded =
        daemon::load_arena(storage_, source_, *former_->mapping, daemon::BookUse::served);
    if (!loaded) return loaded.error();
    log::set_journal(former_->store, {state_.journal_id, state_.reserved_term});
    return loaded->end;
  }

  Result<journal::JournalEnd> replay_and_rename(std::span<const std::string> renames) {
    const auto rename = [&](log::LogWriter& writer) { return rename_accounts(writer, renames); };
    if (const auto recovered = daemon::recover_into(*former_->mapping, storage_, source_, state_,
                                                    appender_options(), rename);
        !recovered)
      return recovered.error();
    return daemon::find_durable_end(former_->store, storage_);
  }

  Result<void> expect_room_on_disk() const {
    const auto segments = journal::list_segments(storage_, state_.journal_id);
    if (!segments) return segments.error();
    const uint64_t records =
        segments->empty() ? 0 : end_.next_lsn - segments->front().header.next_lsn;
    return expect_convertible_runs(
        former_, records * kArchivedRecordBytes +
                     former_->accounts.accounts_opened() * kCheckpointAccountBytes +
                     count_new_segment_bytes(config_));
  }

  Result<void> convert_journal() {
    const std::string directory = storage_.describe();
    const Position last = end_.position();
    Result<void> done = write_converted_runs(former_, last);
    if (done) done = begin_archive(directory);
    if (done) done = history::update_archive(directory, former_->store, last);
    if (done) done = history::drop_missing_beginning(directory, last);
    if (!done) return done;
    const auto installation = write_converted_checkpoint();
    if (installation) return journal::install(storage_, *installation);
    (void)!journal::discard_copy(storage_);  // else the next start does
    return installation.error();
  }

  Result<journal::Installation> write_converted_checkpoint() const {
    const auto request = daemon::plan_next_file(*former_->mapping, source_.request,
                                                daemon::find_present_limits(*former_));
    const auto next = request ? arena::create_private(*request) : request.error();
    if (!next) return next.error();
    commit::Store::format_cells(**next);
    const int64_t date_ms = book::read_book_date(former_->store);
    if (auto filled = daemon::fill_next_file(former_->store, **next, end_.position(), date_ms);
        !filled)
      return filled.error();
    auto shape = journal::shape_of(*request);
    if (!shape) return shape.error();
    shape->header = (*next)->header();
    // The incarnation of a restore begins in the first term after the conversion.
    shape->mark_restored(source_.header.shape.restored_after, source_.header.shape.restored_term);
    return daemon::write_next_journal(commit::Store(**next), storage_,
                                      {.journal_id = state_.journal_id, .shape = *shape}, end_,
                                      date_ms);
  }

  Result<uint64_t> build_closed_arena() {
    const auto source = find_source();
    if (!source) return source.error();
    std::erase_if(subscribers_, [](const auto& one) { return one.name == log::kJournalFollower; });
    uint64_t incarnation = 0;
    const auto built = daemon::build_alone(
        storage_, *source, state_, appender_options(), [&](log::LogWriter& writer) {
          const arena::Mapping& mapping = writer.store().mapping();
          incarnation = mapping.header().incarnation;
          daemon::introduce_daemon(mapping.journal(), storage_.describe());
          mapping.journal().state.store_relaxed(
              static_cast<uint64_t>(arena::JournalState::stopped));
          return daemon::keep_subscribers(subscribers_, writer.store());
        });
    if (!built) return built.error();
    return incarnation;
  }

  const Config& config_;
  journal::DirectoryStorage& storage_;
  journal::JournalState state_;
  std::optional<FormerArena> arena_;
  std::vector<log::FollowerInfo> subscribers_;
  daemon::ArenaSource source_;
  std::shared_ptr<api::Core> former_;
  journal::JournalEnd end_;
};

Result<Converted> convert_locked(const Config& config, journal::DirectoryStorage& storage,
                                 std::optional<FormerArena> arena,
                                 std::span<const std::string> renames) {
  const int64_t begun_ns = base::monotonic_ns();
  const auto state = daemon::open_journal(storage);
  if (!state) return state.error();
  const auto start = state->journal_id == 0 ? std::nullopt : find_former_state(storage);
  if (!start && !arena) return Converted{state->journal_id == 0 ? 0 : arena::kFormatVersion};
  Converted converted{arena ? arena->format() : start->shape.header.format_version};
  if (start) {
    const auto incarnation =
        HostConversion(config, storage, *state, std::move(arena)).run(*start, renames);
    if (!incarnation) return incarnation.error();
    converted.incarnation = *incarnation;
  } else {
    Result<void> done = expect_arena_of(*arena, 0, config);
    if (done) done = convert_unserved_book(*arena, renames);
    if (!done) return done.error();
  }
  log_event(daemon::Severity::info, "book_upgraded",
            {{"book", config.book},
             {"former_format", uint64_t{converted.former_format}},
             {"format", uint64_t{arena::kFormatVersion}},
             {"ms", (base::monotonic_ns() - begun_ns) / base::kNsPerMs}});
  return converted;
}

}  // namespace

Result<Converted> convert_host(const Config& config, journal::DirectoryStorage& storage,
                               std::span<const std::string> renames) {
  auto arena = FormerArena::lock(config.create.directory, config.book);
  if (!arena) return arena.error();
  return convert_locked(config, storage, std::move(*arena), renames);
}

Result<Converted> convert_stopped_book(Config config, std::span<const std::string> renames) {
  auto arena = FormerArena::lock(config.create.directory, config.book);
  if (!arena) return arena.error();
  if (*arena && (*arena)->journal_id() == 0) {
    if (auto converted = convert_unserved_book(**arena, renames); !converted)
      return converted.error();
    return Converted{(*arena)->format()};
  }
  if (*arena && config.journal.directory.empty())
    config.journal.directory = (*arena)->journal_directory();
  if (config.journal.directory.empty()) return Converted{};
  const auto journal = daemon::lock_own_journal(config.journal.directory);
  if (!journal) return journal.error();
  if (journal->state.cluster != 0 || config.cluster.is_set())
    return error_of(Code::not_served,
                    "a cluster converts its book by itself. Start its daemons with this release");
  return convert_locked(config, *journal->storage, std::move(*arena), renames);
}

// A node's arena has nothing that its journal or the other hosts lack.
Result<void> prepare_node(const Config& config, journal::DirectoryStorage& storage) {
  const std::string& directory = config.create.directory;
  if (arena::attach(directory, config.book, arena::Access::read_only, arena::Layouts::any))
    return {};
  const auto arena = FormerArena::lock(directory, config.book);
  const auto state = arena ? daemon::open_journal(storage) : arena.error();
  if (!state) return state.error();
  Result<void> done;
  // A host without a journal is about to join. Its arena may be the only copy of another book.
  if (*arena && state->journal_id == 0) return describe_foreign_arena(**arena, config);
  if (*arena) done = daemon::expect_journal_of(config.cluster, storage, *state);
  if (done && *arena) done = expect_arena_of(**arena, state->journal_id, config);
  if (const auto start = find_former_state(storage); done && start) {
    done = expect_room(config, *start, *arena);
    if (done) done = begin_archive(storage.describe());
  }
  return done && *arena ? arena::destroy(directory, config.book) : done;
}

void remove_unconverted_arena(const Config& config) {
  const std::string& directory = config.create.directory;
  const auto file =
      arena::attach(directory, config.book, arena::Access::read_only, arena::Layouts::any);
  if (file && !(*file)->geometry().is_converted())
    (void)!arena::destroy(directory, config.book);  // else `casbook destroy` does
}

}  // namespace casbook::migration
