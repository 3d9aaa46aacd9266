#include "daemon/serving/point_in_time.h"

#include "base/error.h"
#include "daemon/serving/next_file.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"
#include "journal/segment_records.h"

namespace casbook::daemon {

namespace {

struct CutInTime {
  uint64_t lsn = 0, index = 0;  // of the last record that stays, and of its entry
  RestoredUntil restored{};
};

Result<CutInTime> find_cut(const journal::Storage& from, const journal::CheckpointHeader& start,
                           int64_t time_ms) {
  CutInTime cut{.lsn = Position{start.position}.lsn(), .index = start.index};
  auto segments = journal::list_segments(from, start.journal_id, cut.lsn + 1);
  if (!segments) return segments.error();
  journal::EntryReader reader(from, std::move(*segments));
  // Bounded by the entries. Replay finds a record that is not whole.
  while (!cut.restored.is_cut) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    journal::for_each_record(**entry, [&](std::span<const uint64_t> words) {
      const uint64_t lsn = Position{words[2]}.lsn();
      const auto dated_ms = static_cast<int64_t>(words[3]);
      cut.restored.is_cut |= lsn > cut.lsn && dated_ms > time_ms;
      if (lsn <= cut.lsn || cut.restored.is_cut) return;
      cut.lsn = lsn, cut.index = (*entry)->header.index;
      cut.restored.last_time_ms = std::max(cut.restored.last_time_ms, dated_ms);
    });
  }
  return cut;
}

Result<void> checkpoint_at(const journal::Storage& from, const HistoryCut& cut,
                           journal::Storage& to) {
  const ArenaSource& source = cut.source;
  return arena::create_unnamed(source.request, [&](arena::Mapping& mapping) -> Result<void> {
    const auto loaded = load_arena(from, source, mapping);
    if (!loaded) return loaded.error();
    if (loaded->has_met_resize)
      return base::bad_argument("--until: expected a time before the resize at lsn " +
                                std::to_string(loaded->last.lsn() + 1) +
                                ", because this journal has no checkpoint from after that resize");
    return checkpoint_next_file(commit::Store(mapping), to,
                                {.journal_id = source.journal_id, .shape = source.header.shape},
                                loaded->last, cut.index);
  });
}

}  // namespace

Result<std::vector<journal::CheckpointHeader>> list_starts(const journal::Storage& from) {
  const auto names = journal::list_checkpoints(from);
  if (!names) return names.error();
  std::vector<journal::CheckpointHeader> starts;
  for (const std::string& name : *names)
    if (auto header = journal::read_checkpoint_header(from, name)) starts.push_back(*header);
  if (const auto all = journal::list_segments(from, 0, commit::kFirstLsn); all && !all->empty())
    starts.push_back(
        {.journal_id = all->front().header.journal_id, .shape = all->front().header.shape});
  if (!starts.empty()) return starts;
  return base::error_of(Code::book_missing, from.describe() + " contains no checkpoint");
}

Result<arena::CreateRequest> plan_scratch_book(const journal::BookShape& shape,
                                               const std::string& shm_directory) {
  auto request = journal::request_of(shape, shm_directory);
  if (!request) return request;
  request->owner = geteuid();
  request->group = getegid();
  request->mode = arena::kModeDefault;
  return request;
}

Result<RestoredUntil> restore_until(const journal::Storage& from, journal::Storage& to,
                                    const journal::RestoreRequest& request, int64_t time_ms,
                                    const std::string& shm_directory) {
  if (auto free = journal::expect_no_journal(to); !free) return free.error();
  const auto starts = list_starts(from);
  if (!starts) return starts.error();
  const auto start = std::ranges::find_if(*starts, [&](const journal::CheckpointHeader& header) {
    return static_cast<int64_t>(header.created_ms) <= time_ms;
  });
  if (start == starts->end())
    return base::bad_argument(
        "--until: expected a later time, because the journal does not reach back that far");
  auto cut = find_cut(from, *start, time_ms);
  if (!cut) return cut.error();
  if (cut->lsn == 0 || (start->position == 0 && cut->restored.last_time_ms == 0))
    return base::bad_argument("--until: expected a time after the book's first record");
  const auto wanted = plan_scratch_book(start->shape, shm_directory);
  if (!wanted) return wanted.error();
  auto source = find_source(from, start->journal_id, *wanted, cut->lsn);
  if (!source) return source.error();
  if (source->checkpoint.empty()) source->header.shape = start->shape;
  const auto restored = restore_cut(from, to, request, {.source = *source, .index = cut->index});
  if (!restored) return restored.error();
  cut->restored.checkpoint = *restored;
  return cut->restored;
}

Result<journal::CheckpointInfo> restore_cut(const journal::Storage& from, journal::Storage& to,
                                            const journal::RestoreRequest& request,
                                            const HistoryCut& cut) {
  if (auto discarded = journal::discard_copy(to); !discarded) return discarded.error();
  journal::PrefixedStorage backup(to, journal::kReceivedPrefix);
  if (auto written = checkpoint_at(from, cut, backup); !written) return written.error();
  // restore() skips the terms that the source has promised.
  if (const auto state = journal::read_state(from))
    if (auto written = journal::write_state(backup, *state); !written) return written.error();
  journal::RestoreRequest of_cut = request;
  of_cut.checkpoint.clear();
  auto restored = journal::restore(backup, to, of_cut);
  (void)!journal::discard_copy(to);  // else the first start does
  return restored;
}

Result<int64_t> find_earliest_time(const journal::Storage& from) {
  const auto starts = list_starts(from);
  if (!starts) return starts.error();
  return static_cast<int64_t>(starts->back().created_ms);
}

}  // namespace casbook::daemon
