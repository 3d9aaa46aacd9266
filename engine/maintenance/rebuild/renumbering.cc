#include "maintenance/rebuild/renumbering.h"

#include "api/book_impl.h"
#include "base/error.h"
#include "book/accounts/slot_table.h"
#include "book/spill/spill_state.h"
#include "history/archive.h"
#include "journal/backup.h"
#include "log/durable.h"
#include "maintenance/rebuild/next_file.h"
#include "maintenance/rebuild/point_in_time.h"
#include "renumber/renumber.h"

namespace casbook::daemon {

namespace {

// Without its daemon, the book of a single host keeps accepting payments unless it was closed.
Result<void> expect_journal_complete(const ArenaSource& source, Position last) {
  const auto book = Book::attach(source.request.name, source.request.directory);
  if (!book) return book.error().code == Code::book_missing ? Result<void>() : book.error();
  const BookStatus status = book->status();
  const uint64_t journal_id = log::journal_of(BookAccess::core_of(*book)->store).id;
  if (journal_id != source.journal_id || status.cluster.clustered) return {};
  if (!status.open && status.position <= last) return {};
  return base::bad_argument(
      "the book in " + source.request.directory +
      " may have payments that are not in the journal. Start its daemon, and stop it normally");
}

Result<void> expect_renumberable(const commit::Store& store, const journal::Replayed& loaded) {
  if (loaded.has_met_resize)
    return base::bad_argument(
        "this journal has no checkpoint from after its last resize. Use another host's journal");
  if (loaded.last.value == 0) return base::bad_argument("the journal has no records");
  if (book::SlotTable(store).head().is_member())
    return base::bad_argument(
        "a group of a sharded deployment cannot be renumbered. Move its slots to a new group");
  return {};
}

// The result replaces the archives of all hosts, whose files no longer fit afterwards.
Result<void> expect_whole_history(const std::string& directory, Position last) {
  if (!history::has_archive(directory)) return {};
  const auto archive = history::verify_archive(directory, last);
  if (!archive) return archive.error();
  if (archive->gaps.empty()) return {};
  const history::Range gap = archive->gaps.front();
  return base::error_of(Code::past_missing,
                        "this host's archive lacks the records from LSN " +
                            std::to_string(gap.first) + " to " + std::to_string(gap.last) +
                            ". Let it fetch them from the running cluster, or pass --accept-gaps");
}

Result<void> write_renumbered(const journal::Storage& from, const ArenaSource& source,
                              const commit::Store& store, const journal::Replayed& loaded,
                              journal::Storage& to) {
  const auto history = history::StoredRecords::open(from.describe(), loaded.last);
  if (!history) return history.error();
  if (auto own = (*history)->expect_history_of(store, loaded.last); !own) return own;
  const uint64_t spilled = book::read_spill_state(store, book::Tables(store)).spilled;
  if (auto done = renumber::renumber_cells(store, **history); !done) return done;
  if (auto done = renumber::renumber_id_runs(from.describe(), to.describe(), spilled); !done)
    return done;
  if (auto done = renumber::renumber_history(from.describe(), to.describe(), loaded.last); !done)
    return done;
  for (base::AtomicU64& start : store.control().term_starts) start.initialise(0);
  store.control().term_starts[renumber::kRenumberedTerm].initialise(commit::kFirstPosition.value);
  journal::BookShape shape = source.header.shape;
  shape.mark_restored(0, 0);
  return checkpoint_next_file(store, to, {.journal_id = source.journal_id, .shape = shape},
                              {renumber::renumbered(loaded.last.value)}, loaded.end.index);
}

}  // namespace

Result<Renumbered> renumber_terms(const journal::Storage& from, journal::Storage& to,
                                  const RenumberOptions& options) {
  if (auto empty = journal::expect_empty(to); !empty) return empty.error();
  Position last;
  const auto renumber_book = [&](const ArenaSource& source, const commit::Store& store,
                                 const journal::Replayed& loaded) -> Result<void> {
    last = loaded.last;
    if (auto fit = expect_renumberable(store, loaded); !fit) return fit;
    if (auto complete = expect_journal_complete(source, last); !complete) return complete;
    if (!options.accepts_gaps)
      if (auto whole = expect_whole_history(from.describe(), last); !whole) return whole;
    return write_renumbered(from, source, store, loaded, to);
  };
  if (auto done = with_scratch_book(from, options.shm_directory, renumber_book); !done)
    return done.error();
  return Renumbered{last, {renumber::renumbered(last.value)}};
}

}  // namespace casbook::daemon
