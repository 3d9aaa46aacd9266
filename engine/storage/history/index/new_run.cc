#include "history/index/new_run.h"

#include <algorithm>
#include <array>
#include <bit>
#include <numeric>

#include "base/assert.h"

namespace casbook::history {

namespace {

// The first pass of the sort leaves groups that fit into the fastest cache.
constexpr uint32_t kFirstDigitBits = 9;
constexpr uint32_t kSecondDigitBitsMax = 12;

// Sorts entries by the highest bits in which their keys differ, and otherwise keeps their order.
class DigitSort {
 public:
  template <class Lists>
  void sort(const Lists& lists, uint32_t bits_max) {
    uint64_t ones = 0;
    uint64_t zeros = 0;
    size_t count = 0;
    for (const auto& list : lists) {
      for (const uint64_t entry : list) {
        ones |= entry;
        zeros |= ~entry;
      }
      count += list.size();
    }
    const auto width = static_cast<uint32_t>(std::bit_width((ones & zeros) >> kRunOffsetBits));
    const uint32_t bits = std::min(width, bits_max);
    const uint32_t shift = shift_ = kRunOffsetBits + width - bits;
    const uint64_t mask = (uint64_t{1} << bits) - 1;
    ends_.assign(mask + 1, 0);
    for (const auto& list : lists)
      for (const uint64_t entry : list) ++ends_[entry >> shift & mask];
    std::exclusive_scan(ends_.begin(), ends_.end(), ends_.begin(), uint32_t{0});
    entries_.resize(count);
    for (const auto& list : lists)
      for (const uint64_t entry : list) entries_[ends_[entry >> shift & mask]++] = entry;
  }

  // Sorts the groups with one digit that are not in order, and removes duplicates.
  void complete() {
    const auto end = entries_.end();
    for (auto at = std::is_sorted_until(entries_.begin(), end); at != end;) {
      const auto has_other_digit = [this, digit = *at >> shift_](uint64_t entry) {
        return entry >> shift_ != digit;
      };
      const auto first = std::find_if(std::reverse_iterator(at), entries_.rend(), has_other_digit);
      const auto last = std::find_if(at, end, has_other_digit);
      std::sort(first.base(), last);
      at = std::is_sorted_until(last, end);
    }
    entries_.erase(std::unique(entries_.begin(), end), end);
  }

  std::span<const uint64_t> entries() const { return entries_; }
  // Returns where the entries with each digit end, until complete() is called.
  std::span<const uint32_t> ends() const { return ends_; }

 private:
  uint32_t shift_ = 0;
  std::vector<uint32_t> ends_;
  std::vector<uint64_t> entries_;
};

Result<void> write_entries(std::span<const uint64_t> words, uint64_t first_lsn, RunWriter& writer,
                           std::vector<IndexEntry>& scratch) {
  constexpr size_t kEntriesAtOnce = 512;
  for (size_t at = 0; at < words.size(); at += kEntriesAtOnce) {
    scratch.resize(std::min(kEntriesAtOnce, words.size() - at));
    std::ranges::transform(words.subspan(at, scratch.size()), scratch.begin(), [=](uint64_t word) {
      return IndexEntry{word >> kRunOffsetBits, first_lsn + word % (1 << kRunOffsetBits)};
    });
    if (auto added = writer.add(scratch); !added) return added;
  }
  return {};
}

// The offsets ascend already, so two digits leave few entries out of order.
Result<void> write_sorted(std::span<const std::vector<uint64_t>> lists, uint64_t first_lsn,
                          RunWriter& writer) {
  DigitSort all;
  all.sort(lists, kFirstDigitBits);
  DigitSort group;
  std::vector<IndexEntry> scratch;
  uint32_t begin = 0;
  for (const uint32_t end : all.ends()) {
    if (end == begin) continue;
    const auto bits = static_cast<uint32_t>(std::bit_width(end - begin)) + 1;
    group.sort(std::array{all.entries().subspan(begin, end - begin)},
               std::min(bits, kSecondDigitBitsMax));
    group.complete();
    if (auto written = write_entries(group.entries(), first_lsn, writer, scratch); !written)
      return written;
    begin = end;
  }
  return {};
}

}  // namespace

void NewRun::add(RunPart part) {
  CASBOOK_ASSERT(part.first_lsn_of_run_ == header_.records.first);
  CASBOOK_ASSERT(part.records().first == header_.records.last + 1);
  for (const int64_t time_ms : part.times_ms_) {
    const uint64_t lsn = ++header_.records.last;
    if (time_ms == 0) continue;
    if (chunks_.empty() || chunks_.back().count == chunk_records_) chunks_.emplace_back();
    chunks_.back().add(lsn, time_ms);
    header_.dates.add(lsn, time_ms);
  }
  entry_count_ += part.account_entries_.size() + part.id_entries_.size();
  account_entries_.push_back(std::move(part.account_entries_));
  id_entries_.push_back(std::move(part.id_entries_));
}

Result<void> NewRun::write(RunWriter& writer) const {
  for (const auto* const lists : {&account_entries_, &id_entries_})
    if (auto written = write_sorted(*lists, header_.records.first, writer); !written)
      return written;
  return writer.finish(chunks_);
}

}  // namespace casbook::history
