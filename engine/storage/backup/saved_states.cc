#include "backup/saved_states.h"

#include <algorithm>

#include "backup/file_copy.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/random_word.h"
#include "migration/formats/id_spellings.h"
#include "spill/id_merge.h"
#include "spill/run_directory.h"

namespace casbook::backup {

namespace {

// A restored daemon has to merge this many runs in addition to the book's own.
constexpr size_t kExtraRunsMax = 48;

// Writes the entries of `run` that are within `range` as a run of their own.
Result<ListedFile> copy_part_of_run(const book::RunReader& run, book::SpillRange range,
                                    journal::Storage& to) {
  const spill::MergeTarget target{to, "part", base::random_word(), range};
  const auto written = spill::merge_id_runs({&run, 1}, target, [] { return false; });
  return written ? measure_file(to, range.name()) : written.error();
}

// Returns the runs of the newest checkpoint, unless they are too many or precede the conversion.
std::vector<book::SpillRange> choose_reused_runs(const std::string& backup, const FileList& files,
                                                 const spill::OpenChain& chain) {
  const std::vector<Position> checkpoints = checkpoints_in(files);
  if (checkpoints.empty() ||
      !has_converted_checkpoint(journal::DirectoryStorage::at(backup), checkpoints.back()))
    return {};
  std::vector<book::SpillRange> reused = runs_of(files, checkpoints.back());
  uint64_t reused_bytes = 0;
  uint64_t current_bytes = 0;
  for (const book::SpillRange& range : reused)
    reused_bytes += files.at(kRunsFolder + range.name()).bytes;
  for (const book::RunReader& run : chain.runs) current_bytes += run.header().file_bytes();
  if (reused.size() > chain.runs.size() + kExtraRunsMax || reused_bytes > 2 * current_bytes)
    reused.clear();
  return reused;
}

}  // namespace

Result<void> save_runs(const std::string& from, const std::string& to, Position checkpoint,
                       uint64_t spilled, FileList& files, bool may_reuse) {
  CASBOOK_ASSERT(
      std::ranges::all_of(checkpoints_in(files), [&](Position own) { return own <= checkpoint; }));
  const auto chain = spill::open_chain(book::id_runs_path(from));
  if (!chain) return chain.error();
  const uint64_t needed = std::min(spilled, checkpoint.value);
  if (needed == 0) return {};
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(to));
  if (!storage) return storage.error();
  std::vector<book::SpillRange> ranges;
  if (may_reuse) ranges = choose_reused_runs(to, files, *chain);
  for (const book::RunReader& run : chain->runs) {
    const book::SpillRange range{ranges.empty() ? 0 : ranges.back().until, run.range().until};
    if (range.after >= needed || !run.range().has(range.after + 1)) continue;
    ranges.push_back(range);
    if (files.contains(kRunsFolder + range.name())) continue;
    auto copied =
        range == run.range() ? copy_run(run, **storage) : copy_part_of_run(run, range, **storage);
    if (!copied) return copied.error();
    // If only a later run survived a loss of power, the folder would seem to have lost this one.
    if (auto synced = (*storage)->sync_directory(); !synced) return synced;
    copied->first_checkpoint = checkpoint;
    files[kRunsFolder + range.name()] = *copied;
  }
  if (const auto gaps = spill::find_gaps(ranges, needed); !gaps.empty()) {
    if (!chain->first_error) return chain->first_error;
    return base::error_of(Code::damaged, book::id_runs_path(from) +
                                             " has no run for the positions after " +
                                             std::to_string(gaps.front().after));
  }
  for (const book::SpillRange& range : ranges) {
    ListedFile& file = files.at(kRunsFolder + range.name());
    file.first_checkpoint = std::min(file.first_checkpoint, checkpoint);
    file.last_checkpoint = checkpoint;
  }
  return {};
}

bool has_converted_checkpoint(const journal::Storage& storage, Position position) {
  const auto header = journal::read_checkpoint_header(storage, journal::checkpoint_name(position));
  return header && header->shape.header.geometry.is_converted();
}

Result<HistoryMatch> compare_runs(const std::string& from, const std::string& to,
                                  const FileList& files) {
  const std::vector<Position> checkpoints = checkpoints_in(files);
  const auto ranges =
      checkpoints.empty() ? std::vector<book::SpillRange>() : runs_of(files, checkpoints.back());
  std::vector<uint64_t> words;
  for (auto range = ranges.rbegin(); range != ranges.rend() && words.empty(); ++range) {
    const auto saved = book::RunReader::open(book::id_runs_path(to), *range);
    const auto keep_newest = [&](const book::SpillEntry& entry) {
      if (entry.is_id() &&
          (words.empty() || entry.position() > book::SpillEntry(words.data()).position()))
        words.assign(entry.words().begin(), entry.words().end());
    };
    if (!saved || !saved->scan(keep_newest)) return HistoryMatch::unknown;
  }
  if (words.empty()) return HistoryMatch::unknown;
  const book::SpillEntry newest(words.data());
  const auto chain = spill::open_chain(book::id_runs_path(from));
  if (!chain) return chain.error();
  for (const book::RunReader& run : chain->runs) {
    if (!run.range().has(newest.position())) continue;
    bool is_found = false;
    // The book may have been converted since that backup.
    const book::SpillWords respelled = migration::respell(newest);
    const auto wanted =
        run.header().may_have_long_ids() ? newest : book::SpillEntry(respelled.data());
    const auto read = run.find(wanted.hash(run.header().hash_seed), [&](const auto& entry) {
      is_found |= entry.position() == newest.position() && entry.time_ms() == newest.time_ms();
    });
    if (read) return is_found ? HistoryMatch::same : HistoryMatch::different;
  }
  return HistoryMatch::unknown;
}

void thin_checkpoints(FileList& files) {
  std::vector<Position> kept = checkpoints_in(files);
  const auto has = [&](history::Range range) { return find_missing_records(files, range).empty(); };
  // A restore then replays no more records than it leaves out, or else those between two backups.
  for (size_t i = 1; i + 2 < kept.size();) {
    const uint64_t lsn = kept[i].lsn();
    const bool ends_gap = !has({kept[i - 1].lsn() + 1, lsn}) && has({lsn + 1, lsn + 1});
    if (ends_gap || kept[i + 1].lsn() - kept[i - 1].lsn() > kept.back().lsn() - kept[i + 1].lsn()) {
      ++i;
      continue;
    }
    files.erase(journal::checkpoint_name(kept[i]));
    kept.erase(kept.begin() + static_cast<ptrdiff_t>(i));
  }
  std::erase_if(files, [&](const auto& entry) {
    return run_in(entry.first) &&
           std::ranges::none_of(kept, std::bind_front(&ListedFile::belongs_to, entry.second));
  });
}

}  // namespace casbook::backup
