#include "history/holdings.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "journal/block_file.h"
#include "journal/directory_storage.h"

namespace casbook::history {

namespace {

constexpr journal::BlockFile kAbsentFile{.name = "absent",
                                         .magic = 0x42414b4f4f4243,  // "CBOOKAB"
                                         .format = 1,
                                         .what = "list of absent records"};

struct AbsentBlock {
  static constexpr size_t kRangesMax = 250;

  uint64_t magic;
  uint32_t format;
  uint32_t count;
  Range ranges[kRangesMax];
  uint64_t checksum;
};

bool is_range_set(const RangeSet& ranges) {
  const auto is_valid = [](Range range) { return range.first != 0 && !range.is_empty(); };
  return std::ranges::all_of(ranges, is_valid) && join_ranges(ranges) == ranges;
}

}  // namespace

RangeSet read_absent_records(const journal::Storage& journal) {
  const auto block = journal::read_block_of<AbsentBlock>(journal, kAbsentFile);
  if (!block || block->count > AbsentBlock::kRangesMax) return {};
  const RangeSet absent(block->ranges, block->ranges + block->count);
  return is_range_set(absent) ? absent : RangeSet{};
}

RangeSet unite_ranges(RangeSet a, const RangeSet& b) {
  a.insert(a.end(), b.begin(), b.end());
  return join_ranges(std::move(a));
}

RangeSet subtract_ranges(const RangeSet& from, const RangeSet& taken) {
  RangeSet left;
  for (Range rest : from) {
    for (const Range& cut : taken) {
      if (intersect(rest, cut).is_empty()) continue;
      if (rest.first < cut.first) left.push_back({rest.first, cut.first - 1});
      rest = cut.last < rest.last ? Range{cut.last + 1, rest.last} : Range{1, 0};
    }
    if (!rest.is_empty()) left.push_back(rest);
  }
  return left;
}

std::string describe_ranges(const RangeSet& ranges) {
  constexpr size_t kNamedMax = 3;
  std::string text;
  for (const Range& range : std::span(ranges).first(std::min(ranges.size(), kNamedMax)))
    text += (text.empty() ? "" : ", ") + std::to_string(range.first) + " to " +
            std::to_string(range.last);
  return ranges.size() > kNamedMax ? text + " and others" : text;
}

RangeSet StoredRanges::list_gaps() const {
  return subtract_ranges({{dropped_lsn + 1, committed_lsn}}, held);
}

RangeSet StoredRanges::list_sound() const {
  return subtract_ranges({{dropped_lsn + 1, committed_lsn}}, unite_ranges(list_gaps(), damaged));
}

Result<StoredRanges> read_stored_ranges(const std::string& journal_directory, Position committed) {
  const auto stored = StoredRecords::open(journal_directory, committed);
  if (!stored) return stored.error();
  StoredRanges stored_ranges{.committed_lsn = committed.lsn(),
                             .dropped_lsn = (*stored)->dropped_lsn(),
                             .begins_ms = (*stored)->retention().begins_ms};
  for (const Extent& extent : (*stored)->extents()) {
    const Range kept = intersect(extent.range, {stored_ranges.dropped_lsn + 1, UINT64_MAX});
    if (kept.is_empty()) continue;
    stored_ranges.held.push_back(kept);
    if (extent.fault) stored_ranges.damaged.push_back(kept);
  }
  stored_ranges.held = join_ranges(std::move(stored_ranges.held));
  stored_ranges.damaged = join_ranges(std::move(stored_ranges.damaged));
  stored_ranges.absent = read_absent_records(journal::DirectoryStorage::at(journal_directory));
  return stored_ranges;
}

Result<void> write_absent_records(journal::Storage& journal, const RangeSet& absent) {
  CASBOOK_ASSERT(is_range_set(absent));
  AbsentBlock block{};
  block.count = static_cast<uint32_t>(std::min(absent.size(), AbsentBlock::kRangesMax));
  std::copy_n(absent.begin(), block.count, block.ranges);
  return journal::write_block_of(journal, kAbsentFile, block);
}

std::vector<uint64_t> encode_stored_ranges(const StoredRanges& stored_ranges) {
  std::vector<uint64_t> words{stored_ranges.committed_lsn, stored_ranges.dropped_lsn,
                              static_cast<uint64_t>(stored_ranges.begins_ms)};
  for (const RangeSet* ranges :
       {&stored_ranges.held, &stored_ranges.damaged, &stored_ranges.absent}) {
    words.push_back(ranges->size());
    for (const Range& range : *ranges) words.insert(words.end(), {range.first, range.last});
  }
  return words;
}

std::optional<StoredRanges> decode_stored_ranges(std::span<const std::byte> message) {
  bool is_whole = true;
  const auto take = [&] {
    uint64_t word = 0;
    is_whole &= message.size() >= sizeof word;
    if (!is_whole) return word;
    std::memcpy(&word, message.data(), sizeof word);
    message = message.subspan(sizeof word);
    return word;
  };
  StoredRanges stored_ranges{.committed_lsn = take(),
                             .dropped_lsn = take(),
                             .begins_ms = std::max<int64_t>(static_cast<int64_t>(take()), 0)};
  for (RangeSet* ranges : {&stored_ranges.held, &stored_ranges.damaged, &stored_ranges.absent}) {
    for (uint64_t count = take(); count > 0 && is_whole; --count)
      ranges->push_back({take(), take()});
    if (!is_whole || !is_range_set(*ranges)) return std::nullopt;
  }
  if (Position{stored_ranges.committed_lsn | stored_ranges.dropped_lsn}.term() != 0)
    return std::nullopt;
  return stored_ranges;
}

}  // namespace casbook::history
