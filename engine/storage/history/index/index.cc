#include "history/index/index.h"

#include <algorithm>

#include "base/assert.h"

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
Selection select_batch(const Source& source, std::span<const IndexKey> keys, IndexPart& part,
                       size_t count_max) {
  const Range range = part.records;
  part.records.first = range.last + 1;
  if (!part.is_indexed) return Selection(range);
  std::vector<uint64_t> lsns;
  uint64_t last = range.last;
  for (const IndexKey key : keys) {
    const auto found =
        source.find({IndexQuery::Pick::first, {&key, 1}, {range.first, last}, count_max});
    if (!found) return Selection(range);
    if (found->size() == count_max) last = found->back();
    lsns.insert(lsns.end(), found->begin(), found->end());
  }
  part.records.first = last + 1;
  return select_lsns(std::move(lsns), last);
}

}  // namespace

std::vector<IndexPart> Index::split(Range range) const {
  std::vector<IndexPart> parts;
  for (const DatedRecords& run : timeline_.contents().index_runs) {
    const Range covered = intersect(range, run.records);
    if (covered.is_empty()) continue;
    if (range.first < covered.first) parts.push_back({{range.first, covered.first - 1}});
    parts.push_back({covered, true});
    if (covered == run.records) parts.back().dates = run.dates;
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
  const Contents& contents = timeline_.contents();
  std::set<uint64_t> starts;
  std::map<std::pair<uint64_t, uint64_t>, Dates> file_dates;
  for (const Range& range : contents.unreadable) starts.insert({range.first, range.last + 1});
  for (const auto& [records, dates] : contents.unindexed_files) {
    starts.insert({records.first, records.last + 1});
    file_dates[{records.first, records.last}] = dates;
  }
  std::vector<IndexPart> pieces;
  for (IndexPart& rest : list_parts()) {
    auto start = rest.is_indexed ? starts.end() : starts.upper_bound(rest.records.first);
    for (; start != starts.end() && *start <= rest.records.last; ++start) {
      pieces.push_back({{rest.records.first, *start - 1}});
      rest.records.first = *start;
    }
    pieces.push_back(rest);
  }
  for (IndexPart& piece : pieces) {
    const auto file = file_dates.find({piece.records.first, piece.records.last});
    if (file != file_dates.end()) piece.dates = file->second;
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
      Selection batch = select_batch(timeline_.source(), keys, part, count_max);
      if (auto read = timeline_.read(std::move(batch), pass_on); !read) return read;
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
    if (part.is_indexed)
      if (auto lsns = timeline_.source().find({IndexQuery::Pick::all, keys, part.records}))
        wanted = select_lsns(std::move(*lsns), part.records.last);
    // Records that the daemon removes meanwhile are a gap like any other.
    auto read = timeline_.read(std::move(wanted), pass_on);
    if (!read && read.error().code != Code::past_missing) return read;
  }
  return {};
}

Selection Index::select_first(std::span<const IndexKey> keys, const IndexPart& part) const {
  if (!part.is_indexed || keys.size() * kRecordsWorthASearch > part.records.count())
    return Selection(part.records);
  std::vector<uint64_t> lsns;
  for (const IndexKey key : keys) {
    const auto found = timeline_.source().find({IndexQuery::Pick::first, {&key, 1}, part.records});
    if (!found) return Selection(part.records);
    lsns.insert(lsns.end(), found->begin(), found->end());
  }
  return select_lsns(std::move(lsns), part.records.last);
}

}  // namespace casbook::past
