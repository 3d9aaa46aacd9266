#include "gateway/keys/counter_marks.h"

#include <algorithm>
#include <bit>

#include "base/hash.h"

namespace casbook::gateway {

namespace {

using StoredMarks = std::array<char, 104>;
static_assert(sizeof(CounterMarks) == sizeof(StoredMarks));
static_assert(std::has_unique_object_representations_v<CounterMarks>);

}  // namespace

CounterMarks CounterMarks::decode(std::string_view stored) {
  StoredMarks bytes{};
  if (stored.size() != bytes.size()) return {};
  std::ranges::copy(stored, bytes.begin());
  return std::bit_cast<CounterMarks>(bytes);
}

std::string CounterMarks::encode() const {
  const auto bytes = std::bit_cast<StoredMarks>(*this);
  return {bytes.begin(), bytes.end()};
}

std::optional<int64_t> CounterMarks::find_highest(std::string_view lease) const {
  for (const uint64_t bit : choose_bits(lease))
    if ((filter_[bit / 8] & (1u << (bit % 8))) == 0) return std::nullopt;
  return highest_;
}

void CounterMarks::add(std::string_view lease, int64_t number) {
  highest_ = std::max(highest_, number);
  for (const uint64_t bit : choose_bits(lease))
    filter_[bit / 8] |= static_cast<uint8_t>(1u << (bit % 8));
}

std::array<uint64_t, 6> CounterMarks::choose_bits(std::string_view lease) {
  std::array<uint64_t, 6> bits{};
  uint64_t hash = base::hash_bytes(lease.data(), lease.size());
  for (uint64_t& bit : bits) {
    bit = hash % (8 * kFilterBytes);
    hash /= 8 * kFilterBytes;
  }
  return bits;
}

}  // namespace casbook::gateway
