#include "spill/run_directory.h"

#include <algorithm>

#include "base/error.h"
#include "book/accounts/hold_table.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "journal/resize_note.h"
#include "spill/run_writer.h"

namespace casbook::spill {

namespace {

constexpr uint32_t kListingsMax = 10;

std::string suspect_name(SpillRange range) { return range.name() + ".suspect"; }

bool is_missing(const std::string& directory) {
  return journal::DirectoryStorage::at(directory).lacks(".");
}

}  // namespace

Result<std::vector<SpillRange>> list_runs(const std::string& directory) {
  std::vector<SpillRange> ranges;
  if (is_missing(directory)) return ranges;
  const auto storage = journal::DirectoryStorage::observe(directory);
  const auto names = storage ? (*storage)->list() : storage.error();
  if (!names) return names.error();
  for (const std::string& name : *names)
    if (const auto range = SpillRange::parse(name)) ranges.push_back(*range);
  return ranges;
}

std::vector<SpillRange> choose_chain(std::span<const SpillRange> ranges) {
  std::vector<SpillRange> chain;
  uint64_t reach = 0;
  for (size_t i = 0; i < ranges.size();) {
    const uint64_t from = std::max(reach, ranges[i].after);
    SpillRange best = ranges[i];
    for (; i < ranges.size() && ranges[i].after <= from; ++i)
      if (ranges[i].until > best.until) best = ranges[i];
    if (best.until <= reach) continue;
    chain.push_back(best);
    reach = best.until;
  }
  return chain;
}

std::vector<SpillRange> find_gaps(std::span<const SpillRange> ranges, uint64_t until) {
  std::vector<SpillRange> gaps;
  uint64_t reach = 0;
  for (const SpillRange& range : ranges) {
    if (range.after > reach && reach < until) gaps.push_back({reach, std::min(range.after, until)});
    reach = std::max(reach, range.until);
  }
  if (reach < until) gaps.push_back({reach, until});
  return gaps;
}

bool is_covered(SpillRange range, std::span<const SpillRange> ranges) {
  const auto gaps = find_gaps(ranges, range.until);
  return gaps.empty() || gaps.back().until <= range.after;
}

std::vector<SpillRange> OpenChain::ranges() const {
  std::vector<SpillRange> all(runs.size());
  std::ranges::transform(runs, all.begin(), &book::RunReader::range);
  return all;
}

Result<OpenChain> open_chain(const std::string& directory) {
  // A listing can miss both a merge's inputs and its result, so it is trusted only if it repeats.
  for (uint32_t listings = 1;; ++listings) {
    const auto listed = list_runs(directory);
    if (!listed) return listed.error();
    OpenChain chain;
    for (const SpillRange& range : choose_chain(*listed)) {
      auto run = book::RunReader::open(directory, range);
      if (run)
        chain.runs.push_back(std::move(*run));
      else if (chain.first_error)
        chain.first_error = run.error();
    }
    const auto again = list_runs(directory);
    if ((again && *again == *listed) || listings == kListingsMax) return chain;
  }
}

Result<void> trim_runs(const std::string& directory, uint64_t spilled) {
  if (is_missing(directory)) return {};
  const auto storage = journal::DirectoryStorage::open(directory);
  const auto names = storage ? (*storage)->list() : storage.error();
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const auto range = SpillRange::parse(name);
    const bool is_too_long = range && range->until > spilled;
    const std::string shorter = range ? SpillRange{range->after, spilled}.name() : "";
    Result<void> done;
    if (is_too_long && range->after < spilled && std::ranges::count(*names, shorter) == 0)
      done = (*storage)->rename(name, shorter);
    else if (is_too_long || name.ends_with(kUnfinishedSuffix))
      done = (*storage)->remove(name);
    if (!done) return done;
  }
  return (*storage)->sync_directory();
}

void mark_suspect(const std::string& directory, SpillRange range) {
  (void)!journal::DirectoryStorage::at(directory).create(suspect_name(range));
}

void unmark_suspect(const std::string& directory, SpillRange range) {
  (void)!journal::DirectoryStorage::at(directory).remove(suspect_name(range));
}

bool is_suspect(const std::string& directory, SpillRange range) {
  return journal::DirectoryStorage::at(directory).has(suspect_name(range));
}

Result<RunTotals> verify_runs(const std::string& directory, uint64_t spilled) {
  const auto chain = open_chain(directory);
  if (!chain) return chain.error();
  if (!chain->first_error) return chain->first_error.error();
  RunTotals totals{.files = chain->runs.size()};
  for (const book::RunReader& run : chain->runs) {
    const auto count = [&](const book::SpillEntry& entry) { totals.ids += entry.is_id(); };
    if (auto scanned = run.scan(count); !scanned) return scanned.error();
    totals.bytes += run.header().file_bytes();
    spilled = std::max(spilled, run.range().until);
  }
  const auto gaps = find_gaps(chain->ranges(), spilled);
  if (gaps.empty()) return totals;
  return base::error_of(Code::damaged, directory + "/" + gaps.front().name() + " is missing");
}

uint64_t find_oldest_state(const std::string& journal_directory) {
  const auto storage = journal::DirectoryStorage::observe(journal_directory);
  const auto checkpoints = storage ? journal::list_all_checkpoints(**storage) : storage.error();
  if (!checkpoints || checkpoints->empty()) return 0;
  const auto segments = journal::list_segments(**storage, 0);
  if (!segments || (!segments->empty() && segments->front().header.next_lsn == commit::kFirstLsn))
    return 0;
  return journal::any_checkpoint_position(checkpoints->back()).value_or(Position{}).value;
}

Result<uint64_t> read_spilled_position(const journal::Storage& storage,
                                       const std::string& checkpoint) {
  const auto header = journal::read_checkpoint_header(storage, checkpoint);
  if (!header) return header.error();
  const auto holds = arena::extent_of(header->shape.header, arena::CellTable::holds);
  return journal::read_checkpoint_word(storage, checkpoint, holds.first_unit, book::kSpilled);
}

}  // namespace casbook::spill
