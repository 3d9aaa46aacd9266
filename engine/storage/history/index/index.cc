#include "history/index/index.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::history {

namespace {

// A reader that stops early pays for a short search, and one that goes on for few searches.
constexpr size_t kFirstBatchLsns = 256;
constexpr size_t kBatchLsnsMax = 65'536;
// Finding and reading one record takes about as long as scanning this many.
constexpr uint64_t kRecordsWorthASearch = 2048;

Selection select_lsns(std::vector<uint64_t> lsns, Range range) {
  std::ranges::sort(lsns);
  lsns.erase(std::unique(lsns.begin(), lsns.end()), lsns.end());
  Selection selection;
  for (const uint64_t lsn : lsns)
    if (range.has(lsn)) selection.add({lsn, lsn});
  return selection;
}

// Returns the records that the index lists at the near end of `covered`, and narrows that range to
// what they cover. Returns nothing if the index fails. Its answer may come from another process.
std::optional<Selection> select_listed(const Source& source, std::span<const IndexKey> keys,
                                       const BatchLimits& limits, Range& covered) {
  const auto pick = limits.is_backward ? IndexQuery::Pick::last : IndexQuery::Pick::first;
  std::vector<uint64_t> lsns;
  for (const IndexKey key : keys) {
    const auto found = source.find({pick, {&key, 1}, covered, limits.listed_max});
    if (!found || !std::ranges::is_sorted(*found)) return std::nullopt;
    if (found->empty()) continue;
    if (!covered.has({found->front(), found->back()})) return std::nullopt;
    lsns.insert(lsns.end(), found->begin(), found->end());
    if (found->size() < limits.listed_max) continue;
    if (limits.is_backward)
      covered.first = found->front();
    else
      covered.last = found->back();
  }
  return select_lsns(std::move(lsns), covered);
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

Selection Index::take_batch(std::span<const IndexKey> keys, IndexPart& part,
                            const BatchLimits& limits) const {
  CASBOOK_ASSERT(!part.records.is_empty() && limits.listed_max != 0 && limits.scanned_max != 0);
  const Range all = part.records;
  Range covered = all;
  std::optional<Selection> batch;
  if (part.is_indexed) batch = select_listed(timeline_.source(), keys, limits, covered);
  if (!batch) {
    part.is_indexed = false;
    const uint64_t more = std::min(all.last - all.first, limits.scanned_max - 1);
    covered =
        limits.is_backward ? Range{all.last - more, all.last} : Range{all.first, all.first + more};
    batch.emplace(covered);
  }
  part.records =
      limits.is_backward ? Range{all.first, covered.first - 1} : Range{covered.last + 1, all.last};
  return std::move(*batch);
}

Result<void> Index::read(std::span<const IndexKey> keys, Range range,
                         const Timeline::RecordSink& sink) {
  CASBOOK_ASSERT(!keys.empty() && range.last != UINT64_MAX);
  bool goes_on = true;
  const auto pass_on = [&](const log::Record& record) { return goes_on = sink(record); };
  size_t count_max = kFirstBatchLsns;
  for (IndexPart& part : split(range)) {
    while (goes_on && !part.records.is_empty()) {
      Selection batch = take_batch(keys, part, {.listed_max = count_max});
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
        wanted = select_lsns(std::move(*lsns), part.records);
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
  return select_lsns(std::move(lsns), part.records);
}

}  // namespace casbook::history
