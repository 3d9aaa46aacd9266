#include "history/index/index.h"

#include <algorithm>

#include "base/assert.h"
#include "journal/directory_storage.h"
#include "log/log_reader.h"

namespace casbook::past {

namespace {

// A reader that stops early pays for a short search, and one that goes on for few searches.
constexpr size_t kFirstBatchLsns = 256;
constexpr size_t kBatchLsnsMax = 65'536;
// Finding and reading one record takes about as long as scanning this many.
constexpr uint64_t kRecordsWorthASearch = 2048;

Selection select_lsns(std::vector<uint64_t> lsns, uint64_t last) {
  std::ranges::sort(lsns);
  lsns.erase(std::unique(lsns.begin(), lsns.end()), lsns.end());
  Selection selection;
  for (const uint64_t lsn : lsns)
    if (lsn <= last) selection.add({lsn, lsn});
  return selection;
}

// Selects the records that have one of the keys, from the beginning of `part`, and removes from
// `part` what the selection covers.
Selection select_batch(std::span<const IndexKey> keys, IndexPart& part, size_t count_max) {
  const Range range = part.records;
  part.records.first = range.last + 1;
  if (!part.run) return Selection(range);
  std::vector<uint64_t> lsns;
  uint64_t last = range.last;
  for (const IndexKey key : keys) {
    const auto found = part.run->find(key, {range.first, last}, count_max);
    if (!found) return Selection(range);
    if (found->size() == count_max) last = found->back();
    lsns.insert(lsns.end(), found->begin(), found->end());
  }
  part.records.first = last + 1;
  return select_lsns(std::move(lsns), last);
}

}  // namespace

std::string index_path(const std::string& journal_directory) {
  return archive_path(journal_directory) + "/index";
}

// Leaves out the cells, whose numbers change in a resize.
Result<uint64_t> fingerprint_records(Timeline& timeline, Range range) {
  uint64_t hash = 0;
  const auto read = timeline.read(range, [&](const log::Record& record) {
    const uint64_t head[] = {record.position.value, static_cast<uint64_t>(record.time_ms)};
    hash = base::hash_bytes(head, sizeof head, hash);
    hash = base::hash_bytes(record.notes, record.note_count * sizeof(uint64_t), hash);
    return true;
  });
  if (!read) return read.error();
  return hash;
}

Index::Index(Timeline& timeline) : timeline_(timeline) {
  constexpr uint32_t kOpenTriesMax = 3;
  if (timeline.directory().empty()) return;
  const auto storage = journal::DirectoryStorage::observe(index_path(timeline.directory()));
  for (uint32_t tries = 0; storage && tries < kOpenTriesMax; ++tries)
    if (try_open_runs(**storage)) return;
}

// Returns false if a merge has removed a run since it was listed.
bool Index::try_open_runs(const journal::Storage& storage) {
  runs_.clear();
  useless_names_.clear();
  const auto names = list_run_names(storage);
  if (!names) return true;
  bool are_all_there = true;
  std::vector<RunFile> opened;
  for (const std::string& name : *names) {
    auto run = RunFile::open(storage, name);
    if (run)
      opened.push_back(std::move(*run));
    else if (run.error().code == Code::damaged)
      useless_names_.push_back(name);
    else if (run.error().code == Code::book_missing)
      are_all_there = false;
  }
  // A merged run comes before its inputs.
  std::ranges::sort(opened, [](const RunFile& a, const RunFile& b) {
    return std::pair(a.records().first, b.records().last) <
           std::pair(b.records().first, a.records().last);
  });
  for (RunFile& run : opened) admit(std::move(run));
  return are_all_there;
}

void Index::admit(RunFile run) {
  const RunHeader& header = run.header();
  // A follower that is being rebuilt may reach this run later.
  if (header.records.last >= log::log_end(timeline_.core().store)) return;
  const bool is_replaced = !runs_.empty() && header.records.first <= runs_.back().records().last;
  if (is_replaced || !timeline_.has(header.fingerprinted()))
    return useless_names_.push_back(header.name());
  const auto fingerprint = fingerprint_records(timeline_, header.fingerprinted());
  if (!fingerprint) return;
  if (*fingerprint != header.fingerprint) return useless_names_.push_back(header.name());
  runs_.push_back(std::move(run));
}

std::vector<IndexPart> Index::split(Range range) const {
  std::vector<IndexPart> parts;
  for (const RunFile& run : runs_) {
    const Range covered = intersect(range, run.records());
    if (covered.is_empty()) continue;
    if (range.first < covered.first) parts.push_back({{range.first, covered.first - 1}});
    parts.push_back({covered, &run});
    range.first = covered.last + 1;
  }
  if (!range.is_empty()) parts.push_back({range});
  return parts;
}

std::vector<IndexPart> Index::list_parts() const {
  std::vector<IndexPart> parts;
  for (const Range& available : timeline_.runs())
    for (const IndexPart& part : split(intersect(available, {1, timeline_.end().lsn()})))
      parts.push_back(part);
  return parts;
}

std::vector<IndexPart> Index::list_pieces() const {
  const std::vector<uint64_t> starts = timeline_.list_starts();
  std::vector<IndexPart> pieces;
  for (IndexPart& rest : list_parts()) {
    auto start = rest.run ? starts.end() : std::ranges::upper_bound(starts, rest.records.first);
    for (; start != starts.end() && *start <= rest.records.last; ++start) {
      pieces.push_back({{rest.records.first, *start - 1}});
      rest.records.first = *start;
    }
    pieces.push_back(rest);
  }
  return pieces;
}

Result<void> Index::read(std::span<const IndexKey> keys, Range range,
                         const Timeline::RecordSink& sink) {
  CASBOOK_ASSERT(!keys.empty() && range.last != UINT64_MAX);
  bool goes_on = true;
  const auto pass_on = [&](const log::Record& record) { return goes_on = sink(record); };
  size_t count_max = kFirstBatchLsns;
  for (IndexPart& part : split(range)) {
    while (goes_on && !part.records.is_empty()) {
      if (auto read = timeline_.read(select_batch(keys, part, count_max), pass_on); !read)
        return read;
      count_max = std::min(2 * count_max, kBatchLsnsMax);
    }
  }
  return {};
}

Result<void> Index::read_any(std::span<const IndexKey> keys, const Timeline::RecordSink& sink) {
  CASBOOK_ASSERT(std::ranges::is_sorted(keys));
  bool goes_on = !keys.empty();
  std::vector<IndexKey> own_keys;
  const auto is_wanted = [keys](IndexKey key) { return std::ranges::binary_search(keys, key); };
  const auto pass_on = [&](const log::Record& record) {
    own_keys.clear();
    add_keys(timeline_.core().tables, record, own_keys);
    if (std::ranges::any_of(own_keys, is_wanted)) goes_on = sink(record);
    return goes_on;
  };
  for (const IndexPart& part : list_parts()) {
    if (!goes_on) break;
    Selection wanted(part.records);
    if (part.run)
      if (auto lsns = part.run->find_any(keys, part.records))
        wanted = select_lsns(std::move(*lsns), part.records.last);
    // Records that the daemon removes meanwhile are a gap like any other.
    auto read = timeline_.read(std::move(wanted), pass_on);
    if (!read && read.error().code != Code::past_missing) return read;
  }
  return {};
}

Selection select_first(std::span<const IndexKey> keys, const IndexPart& part) {
  if (!part.run || keys.size() * kRecordsWorthASearch > part.records.count())
    return Selection(part.records);
  std::vector<uint64_t> lsns;
  for (const IndexKey key : keys) {
    const auto found = part.run->find(key, part.records, 1);
    if (!found) return Selection(part.records);
    lsns.insert(lsns.end(), found->begin(), found->end());
  }
  return select_lsns(std::move(lsns), part.records.last);
}

Result<IndexReport> verify_index(const std::string& journal_directory) {
  IndexReport report;
  const auto storage = journal::DirectoryStorage::observe(index_path(journal_directory));
  if (!storage) return report;
  const auto names = list_run_names(**storage);
  if (!names) return names.error();
  std::vector<Range> covered;
  for (const std::string& name : *names) {
    const auto run = RunFile::open(**storage, name);
    if (!run && run.error().code == Code::book_missing) continue;  // It has been merged.
    if (!run) return run.error();
    if (auto whole = run->verify(); !whole) return whole.error();
    covered.push_back(run->records());
    ++report.files;
    report.bytes += run->bytes();
  }
  for (const Range& range : join_ranges(std::move(covered))) report.records += range.count();
  return report;
}

}  // namespace casbook::past
