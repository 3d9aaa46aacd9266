#include "maintenance/rebuild/restore.h"

#include <algorithm>
#include <cstring>

#include "backup/book_restore.h"
#include "backup/restore_source.h"
#include "base/assert.h"
#include "base/error.h"
#include "journal/backup.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"
#include "journal/readers.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/rebuild/one_history.h"
#include "spill/run_directory.h"
#include "support/time_text.h"

namespace casbook::daemon {
namespace {

// Decides where a restore ends, and from which checkpoints it can begin.
struct RestorePlan {
  ReplayLimit limit;                  // with the LSN of the last record that is kept
  std::vector<backup::Start> starts;  // There is at least one, and the newest comes first.
  int64_t last_time_ms = 0;           // of the last record that a limit by time keeps
};

Error describe_no_earlier_state(const backup::RestoreSource& from) {
  const backup::Start& oldest = from.starts.back();
  const bool is_beginning =
      from.retention.begins_ms != 0 && oldest.position().lsn() == from.retention.dropped_lsn;
  const int64_t earliest_ms =
      is_beginning ? from.retention.begins_ms : static_cast<int64_t>(oldest.header.created_ms);
  return base::bad_argument("--until: expected " + format_time(earliest_ms) +
                            " or later, because " + from.directory() + " has no earlier state");
}

Result<void> limit_by_time(const backup::RestoreSource& from, RestorePlan& plan) {
  const auto found = backup::find_source_cut(from, plan.limit.time_ms + 1);
  if (!found) return found.error();
  const history::Cut& cut = found->cut;
  if (cut.lsn == 0 && !found->gap)
    return base::bad_argument("--until: expected a time after the book's first record");
  if (cut.lsn == 0) return describe_no_earlier_state(from);
  if (found->gap) {
    auto accepted = from.tolerate(
        base::bad_argument("--until: expected a time that the history covers, but " +
                           from.directory() + " lacks " + backup::describe_records(*found->gap) +
                           ", which the book reached at " + format_time(cut.time_ms)));
    if (!accepted) return accepted;
    plan.limit.lsn = found->gap->first - 1;
  } else if (cut.next_lsn != 0) {
    plan.limit.lsn = cut.next_lsn - 1;
  }
  if (cut.is_doubtful) from.warn(history::describe_doubtful_cut(cut.next_lsn));
  if (const auto last = from.marks()(cut.lsn)) plan.last_time_ms = last->time_ms;
  return {};
}

Result<void> limit_by_position(const backup::RestoreSource& from, Position position,
                               RestorePlan& plan) {
  const auto record = from.marks()(position.lsn());
  if (record ? record->position != position
             : std::ranges::count(from.starts, position, &backup::Start::position) == 0)
    return base::bad_argument("--until: expected a position in the history of " + from.directory() +
                              ", which ends at " + std::to_string(from.last.value) + ", got " +
                              std::to_string(position.value));
  plan.limit.lsn = position.lsn();
  return {};
}

// Errors: bad_argument if the source does not reach the limit; damaged.
Result<RestorePlan> plan_restore(const backup::RestoreSource& from, const RestoreOptions& options) {
  CASBOOK_ASSERT(!from.starts.empty());  // open_restore_source() refuses a source without one.
  RestorePlan plan{options.limit, from.starts};
  Result<void> limited;
  if (options.until)
    limited = limit_by_position(from, *options.until, plan);
  else if (options.limit.time_ms != INT64_MAX)
    limited = limit_by_time(from, plan);
  if (!limited) return limited.error();
  std::erase_if(plan.starts, [&](const backup::Start& start) {
    return start.position().lsn() > plan.limit.lsn || start.position() > options.start_max;
  });
  if (plan.starts.empty()) return describe_no_earlier_state(from);
  return plan;
}

// Lost runs need not be rebuilt if a replay from an earlier start writes them.
Result<void> expect_runs_unless_last(const backup::RestoreSource& from,
                                     std::span<const backup::Start> starts, uint64_t spilled) {
  const backup::Start& start = starts.front();
  const auto backup_start = std::ranges::find(starts, &from, &backup::Start::part);
  if (start.part == &from || backup_start == starts.end()) return {};
  const auto gaps = backup::list_source_gaps(from, start.position().lsn());
  if (!gaps || (!gaps->empty() && gaps->back().last > backup_start->position().lsn())) return {};
  const auto runs = spill::verify_runs(book::id_runs_path(start.part->directory()), spilled);
  return runs ? Result<void>() : runs.error();
}

// Returns the newest of `starts` that is intact, as a book to which nothing has been applied yet.
Result<ReplayedBook> choose_start(const backup::RestoreSource& from,
                                  std::span<const backup::Start> starts) {
  CASBOOK_ASSERT(!starts.empty());
  for (;; starts = starts.subspan(1)) {
    const backup::Start& start = starts.front();
    if (start.name.empty()) return ReplayedBook{start};
    const auto listed = start.part->check(start.name);
    auto spilled =
        listed ? spill::read_spilled_position(*start.storage, start.name) : listed.error();
    if (spilled)
      if (auto runs = expect_runs_unless_last(from, starts, *spilled); !runs)
        spilled = runs.error();
    if (spilled) return ReplayedBook{start, *spilled};
    if (starts.size() == 1) return spilled.error();
    from.warn(spilled.error().message() + ". The restore begins at an earlier state instead");
  }
}

bool is_last_state(const backup::RestoreSource& from, const backup::Start& start) {
  return !start.name.empty() && start.position() == from.last && from.end &&
         journal::count_notes_before(from.notes, start.header) == from.notes.size();
}

// A daemon rebuilds lost runs, but only from a history that has all their records.
Result<void> expect_old_ids(const backup::RestoreSource& from, const ReplayedBook& book,
                            std::span<const history::Range> history_gaps,
                            const std::string& directory) {
  if (!book.runs && book.runs.error().code != Code::damaged) return book.runs;
  const auto runs = spill::list_runs(book::id_runs_path(directory));
  if (!runs) return runs.error();
  const auto gaps = spill::find_gaps(*runs, book.spilled);
  if (gaps.empty() && book.runs) return {};
  const std::string lack = book.runs ? book::id_runs_path(book.checkpoint.part->directory()) + "/" +
                                           gaps.front().name() + " is missing"
                                     : book.runs.error().detail;
  if (!history_gaps.empty() && history_gaps.front().first <= Position{book.spilled}.lsn())
    return from.tolerate(base::error_of(
        Code::damaged,
        "the restored book lacks old payment IDs, and so would refuse payments: " + lack));
  from.warn(lack +
            ". The book refuses payments until its daemon has rebuilt those payment IDs from the "
            "archive");
  return {};
}

Result<RestoredBook> fill_restored_journal(const backup::RestoreSource& from,
                                           const RestorePlan& plan, const RestoreOptions& options,
                                           journal::Storage& to) {
  auto book = choose_start(from, plan.starts);
  if (!book) return book.error();
  const backup::Start start = book->checkpoint;
  // Members that each restore their own journal to one time must all take the same path.
  const bool is_replayed =
      !is_last_state(from, start) ||
      (from.is_journal && (options.limit.time_ms != INT64_MAX || options.until));
  if (is_replayed)
    book = replay_history(from, start, plan.limit, to, {options.shm_directory});
  else
    book->runs = backup::restore_runs(start, start.position().value, to.describe());
  if (!book) return book.error();
  const auto gaps = backup::restore_history(from, book->checkpoint.header, options.places, to);
  if (!gaps) return gaps.error();
  if (auto whole = expect_old_ids(from, *book, *gaps, to.describe()); !whole) return whole.error();
  const auto notes =
      options.notes.value_or(std::vector{journal::RestoreNote(to.describe(), start.header.shape)});
  const journal::PrefixedStorage scratch(to, journal::kReceivedPrefix);
  const journal::Storage& source = *start.storage;
  const auto restored =
      journal::restore(is_replayed ? scratch : source, to,
                       {.book = options.book.empty() ? book_name_in(from) : options.book,
                        .checkpoint = book->checkpoint.name,
                        .promised_term = from.promised_term,
                        .used_term = options.used_term,
                        .notes = notes,
                        .needs_note = options.needs_note});
  if (!restored) return restored.error();
  // The checkpoint of a journal may have been written by a restore, long after its last record.
  if (book->last_time_ms == 0) book->last_time_ms = plan.last_time_ms;
  const auto backup_ms = start.part->manifest ? static_cast<int64_t>(start.header.created_ms) : 0;
  const int64_t as_of_ms = book->last_time_ms != 0 ? book->last_time_ms : backup_ms;
  return RestoredBook{*restored, book->last_time_ms, book->is_cut, as_of_ms};
}

}  // namespace

std::string book_name_in(const backup::RestoreSource& source) {
  CASBOOK_ASSERT(!source.starts.empty());
  const auto* const name =
      reinterpret_cast<const char*>(source.starts.front().header.shape.header.book_name);
  return {name, strnlen(name, kBookNameBytesMax)};
}

Result<RestoredBook> restore_book(const backup::RestoreSource& from,
                                  const RestoreOptions& options) {
  if (!options.book.empty())
    if (const auto path = arena::book_path("/", options.book); !path) return path.error();
  const auto plan = plan_restore(from, options);
  if (!plan) return plan.error();
  if (const auto one = expect_one_history(from, plan->limit.lsn, options.shm_directory); !one)
    return one.error();
  const auto to = backup::begin_restore(options.directory, options.owner);
  if (!to) return to.error();
  const auto lock = LockFile::hold(options.directory);
  if (!lock) return lock.error();
  const journal::BookShape& shape = from.starts.front().header.shape;
  if (auto hidden = journal::restrict_directory(options.directory, {shape.mode, shape.group});
      !hidden)
    return hidden.error();
  if (auto cleared = backup::clear_earlier_restore(**to); !cleared) return cleared.error();
  auto restored = fill_restored_journal(from, *plan, options, **to);
  (void)!journal::discard_copy(**to);  // Otherwise the first daemon or the next restore does it.
  if (restored) backup::end_restore(**to);
  return restored;
}

}  // namespace casbook::daemon
