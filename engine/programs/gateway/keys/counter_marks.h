// The memory of the numbers that the counters of one slot have issued. It outlasts the counters in
// one lease, so all deleted counters together take at most one place for each slot:
//
//   the highest number:8 | a Bloom filter of the counters' leases:96
//
// It errs only towards "issued". With 20 names in the slot, it mistakes one new name in 100,000 for
// an old one, and with 100 names one in 40.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace casbook::gateway {

class CounterMarks {
 public:
  // A text of another size, such as the empty one, stands for a slot without counters.
  static CounterMarks decode(std::string_view stored);
  std::string encode() const;

  // Returns an upper bound of the counter's numbers, or nothing if it has issued none.
  std::optional<int64_t> find_highest(std::string_view lease) const;
  void add(std::string_view lease, int64_t number);

 private:
  static constexpr size_t kFilterBytes = 96;
  static std::array<uint64_t, 6> choose_bits(std::string_view lease);

  int64_t highest_ = INT64_MIN;
  std::array<uint8_t, kFilterBytes> filter_{};
};

}  // namespace casbook::gateway
