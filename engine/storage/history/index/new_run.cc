#include "history/index/new_run.h"

#include <numeric>

#include "base/assert.h"

namespace casbook::past {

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

// The offsets ascend already, so a stable radix sort needs to look only at the keys.
void NewRun::sort() {
  constexpr uint32_t kDigitBits = 11;
  constexpr uint64_t kDigits = 1 << kDigitBits;
  std::vector<uint64_t> sorted(packed_.size());
  for (uint32_t shift = kOffsetBits; shift < kOffsetBits + kIndexKeyBits; shift += kDigitBits) {
    std::array<uint32_t, kDigits> counts{};
    for (const uint64_t word : packed_) ++counts[(word >> shift) % kDigits];
    std::array<uint32_t, kDigits> places{};
    std::exclusive_scan(counts.begin(), counts.end(), places.begin(), uint32_t{0});
    for (const uint64_t word : packed_) sorted[places[(word >> shift) % kDigits]++] = word;
    packed_.swap(sorted);
  }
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
