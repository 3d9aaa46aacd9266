#include "history/index/new_run.h"

#include <numeric>

#include "base/assert.h"

namespace casbook::past {

namespace {

// This radix sort keeps the order of equal keys, and overwrites `words`.
void sort_by_keys(std::span<uint64_t> words, const std::span<uint64_t> result) {
  constexpr uint32_t kDigitBits = 10;
  constexpr uint64_t kDigits = 1 << kDigitBits;
  CASBOOK_ASSERT(words.size() == result.size());
  uint64_t varying_bits = 0;
  for (const uint64_t word : words) varying_bits |= word ^ words.front();
  std::span<uint64_t> spare = result;
  for (uint32_t shift = NewRun::kOffsetBits; shift < 64; shift += kDigitBits) {
    if ((varying_bits >> shift) % kDigits == 0) continue;
    std::array<uint32_t, kDigits> counts{};
    for (const uint64_t word : words) ++counts[(word >> shift) % kDigits];
    std::array<uint32_t, kDigits> places{};
    std::exclusive_scan(counts.begin(), counts.end(), places.begin(), uint32_t{0});
    for (const uint64_t word : words) spare[places[(word >> shift) % kDigits]++] = word;
    std::swap(words, spare);
  }
  if (words.data() != result.data()) std::ranges::copy(words, result.begin());
}

}  // namespace

NewRun::NewRun(const book::Tables& tables, Range records, uint64_t chunk_records)
    : tables_(tables),
      chunk_records_(chunk_records),
      header_{.records = {records.first, records.first - 1}} {
  constexpr uint64_t kKeysOfPayment = 3;
  CASBOOK_ASSERT(records.count() <= uint64_t{1} << kOffsetBits);
  packed_.reserve(kKeysOfPayment * records.count());
}

void NewRun::add(const log::Record& record) {
  const size_t known = packed_.size();
  add_keys(tables_, record, packed_);
  end_record(known, record.position.lsn(), record.time_ms);
}

void NewRun::add(const journal::BodyRecord& source, std::span<const uint64_t> words) {
  const size_t known = packed_.size();
  if (source.is_packed() && try_add_keys(source.payment, packed_))
    return end_record(known, source.position.lsn(), date_in(words));
  log::unpack(words, *unpacked_);
  add(*unpacked_);
}

void NewRun::end_record(size_t first_key, uint64_t lsn, int64_t time_ms) {
  const uint64_t offset = lsn - header_.records.first;
  CASBOOK_ASSERT(lsn == header_.records.last + 1 && offset >> kOffsetBits == 0);
  header_.records.last = lsn;
  for (uint64_t& word : std::span(packed_).subspan(first_key)) word = word << kOffsetBits | offset;
  if (time_ms == 0) return;
  if (chunks_.empty() || chunks_.back().count == chunk_records_) chunks_.emplace_back();
  chunks_.back().add(lsn, time_ms);
  header_.dates.add(lsn, time_ms);
}

// The offsets ascend already. The keys of accounts have few digits, so they are sorted apart.
void NewRun::sort() {
  const auto is_short = [](uint64_t word) {
    return word >> (kOffsetBits + kIndexKeyBits - 1) == 0;
  };
  const size_t count = std::ranges::count_if(packed_, is_short);
  std::vector<uint64_t> parted(packed_.size());
  std::ranges::partition_copy(packed_, parted.data(), parted.data() + count, is_short);
  sort_by_keys(std::span(parted).first(count), std::span(packed_).first(count));
  sort_by_keys(std::span(parted).subspan(count), std::span(packed_).subspan(count));
  packed_.erase(std::unique(packed_.begin(), packed_.end()), packed_.end());
}

Result<void> NewRun::write(RunWriter& writer) {
  sort();
  std::array<IndexEntry, 512> entries;
  for (size_t first = 0; first < packed_.size(); first += entries.size()) {
    const size_t count = std::min(entries.size(), packed_.size() - first);
    for (size_t i = 0; i < count; ++i) {
      const uint64_t word = packed_[first + i];
      entries[i] = {word >> kOffsetBits, header_.records.first + word % (1 << kOffsetBits)};
    }
    if (auto added = writer.add(std::span(entries).first(count)); !added) return added;
  }
  return writer.finish(chunks_);
}

}  // namespace casbook::past
