// Extends the source of a restore by what is left of a journal of the same history.
#include "backup/restore_source.h"

#include <algorithm>

#include "base/error.h"
#include "history/holdings.h"

namespace casbook::backup {

namespace {

Result<void> expect_same_history(const RestoreSource& source, const RestoreSource& journal) {
  const auto refuse = [&](const std::string& what) {
    return base::bad_argument("--journal: expected the history of " + source.directory() +
                              ", but " + journal.directory() + " " + what);
  };
  if (const auto seed = journal.find_hash_seed(); seed && seed != source.find_hash_seed())
    return refuse("has another book");
  const uint64_t common_lsn = std::min(source.last.lsn(), journal.last.lsn());
  const uint64_t fork = find_fork(source.marks(), journal.marks(), common_lsn);
  // A backup without an archive may have only the mark of its last record.
  const RecordMark witness = source.manifest ? source.manifest->tail.witness : RecordMark{};
  const auto found = witness.time_ms == 0 ? std::nullopt : journal.marks()(witness.position.lsn());
  if (fork == common_lsn && (!found || found == witness)) {
    const uint64_t next = source.last.lsn() + 1;
    if (!found && next <= journal.last.lsn() && !journal.marks()(next))
      source.warn(journal.directory() + " no longer has the records at the end of " +
                  source.directory() + ". If its disk was rolled back, the restored book lacks " +
                  "payments that the backup has");
    return {};
  }
  return refuse("has other records after LSN " +
                std::to_string(found && fork == common_lsn ? witness.position.lsn() - 1 : fork) +
                ", as happens after a restore or when a disk is rolled back. Restore one of the "
                "two, and bring the other in with `casbook journal carry-over`");
}

void merge_notes(std::vector<journal::ResizeNote>& notes,
                 std::span<const journal::ResizeNote> more) {
  notes.insert(notes.end(), more.begin(), more.end());
  journal::sort_resize_notes(notes);
  const auto is_same = [](const auto& one, const auto& other) {
    return one.name() == other.name();
  };
  notes.erase(std::unique(notes.begin(), notes.end(), is_same), notes.end());
}

}  // namespace

Result<std::vector<history::Range>> list_source_gaps(const RestoreSource& source,
                                                     uint64_t last_lsn) {
  history::RangeSet held;
  for (const RestoreSource* const part : source.parts()) {
    // Each turn passes an extent.
    for (uint64_t lsn = commit::kFirstLsn; lsn <= std::min(last_lsn, part->own_last.lsn());) {
      const auto extent = part->history->find(lsn);
      if (!extent) return extent.error();
      if (!*extent) break;
      const history::Range range =
          history::intersect((*extent)->range, {lsn, part->own_last.lsn()});
      if (range.is_empty()) break;
      held.push_back(range);
      lsn = range.last + 1;
    }
  }
  if (last_lsn == 0) return history::RangeSet{};
  return history::subtract_ranges({{commit::kFirstLsn, last_lsn}},
                                  history::join_ranges(std::move(held)));
}

Result<void> add_journal(RestoreSource& source, const std::string& path) {
  auto opened = open_remains(path, source.accepts_gaps, source.warn);
  if (!opened) return opened.error();
  if (auto same = expect_same_history(source, **opened); !same) return same;
  const RestoreSource& journal = *source.journals.emplace_back(std::move(*opened));
  // Of two checkpoints at one position, the journal's may follow a resize.
  source.starts.insert(source.starts.begin(), journal.starts.begin(), journal.starts.end());
  std::ranges::stable_sort(source.starts, std::greater(), &Start::position);
  merge_notes(source.notes, journal.notes);
  if (journal.last > source.last || (journal.last == source.last && source.end))
    source.end = journal.end;
  source.last = std::max(source.last, journal.last);
  source.promised_term = std::max(source.promised_term, journal.promised_term);
  source.has_archive |= journal.has_archive;
  source.is_journal |= journal.is_journal;
  const history::Retention drop = journal.retention.dropped_lsn > source.retention.dropped_lsn
                                      ? journal.retention
                                      : source.retention;
  const auto dropped = list_source_gaps(source, drop.dropped_lsn);
  if (!dropped) return dropped.error();
  // What a backup had copied before a drop is restored too.
  const uint64_t dropped_lsn = dropped->empty() ? 0 : dropped->back().last;
  if (dropped_lsn != source.retention.dropped_lsn)
    source.retention =
        dropped_lsn < source.retention.dropped_lsn ? history::Retention{dropped_lsn} : drop;
  return {};
}

}  // namespace casbook::backup
