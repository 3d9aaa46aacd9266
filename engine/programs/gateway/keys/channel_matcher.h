// Matches one channel against Redis's glob patterns: `*`, `?`, `[a-z]`, `[^a-z]` and `\`.
//
// It follows all ways to match at once, as a set of offsets into the channel. It never backtracks,
// so the time is linear in the length of the pattern.
#pragma once

#include <array>
#include <bitset>
#include <string_view>

namespace casbook::gateway {

constexpr size_t kChannelBytesMax = 512;

class ChannelMatcher {
 public:
  // Precondition: the channel has at most kChannelBytesMax bytes.
  explicit ChannelMatcher(std::string_view channel);

  bool matches(std::string_view pattern) const;

 private:
  using Offsets = std::bitset<kChannelBytesMax + 1>;

  Offsets find_range(char from, char to) const;
  // These remove one element from the front of `pattern`, and return the offsets that it matches.
  Offsets take_literal(std::string_view& pattern) const;
  Offsets take_class(std::string_view& pattern) const;
  Offsets take_element(std::string_view& pattern) const;

  size_t channel_bytes_;
  std::array<Offsets, 257> below_{};  // the offsets of the bytes that are less than the index
};

}  // namespace casbook::gateway
