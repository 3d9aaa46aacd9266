// Formats RESP commands without allocating, because the caller shares its cores with the servers.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "speed/load/request.h"

namespace casbook::load {

struct Cents {
  int64_t value;
};

class RespWriter {
 public:
  void begin_command(size_t word_count) { finish_line(write_header(reserve(0), '*', word_count)); }

  template <class... Words>
  void add_words(const Words&... words) {
    (add(words), ...);
  }

  template <class... Words>
  void add_command(const Words&... words) {
    begin_command(sizeof...(words));
    add_words(words...);
  }

  // Empties the buffer. The result is valid until the next word is added.
  std::string_view take() { return {buffer_.data(), std::exchange(used_bytes_, 0)}; }

 private:
  static constexpr size_t kDigitsMax = 10;
  static constexpr size_t kFramingBytesMax = kDigitsMax + 5;
  static constexpr auto kHexPairs = [] {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::array<std::array<char, 2>, 256> pairs{};
    for (size_t i = 0; i < pairs.size(); ++i) pairs[i] = {kDigits[i / 16], kDigits[i % 16]};
    return pairs;
  }();

  static char* write_header(char* at, char type, uint32_t count) {
    *at++ = type;
    return std::to_chars(at, at + kDigitsMax, count).ptr;
  }

  char* reserve(size_t bytes) {
    CASBOOK_ASSERT(used_bytes_ + bytes + kFramingBytesMax <= buffer_.size());
    return &buffer_[used_bytes_];
  }

  void finish_line(char* end) { used_bytes_ = std::copy_n("\r\n", 2, end) - buffer_.data(); }

  // A number has at most nine characters, so its length is one digit that is filled in afterwards.
  char* begin_number() { return std::copy_n("$0\r\n", 4, reserve(kDigitsMax)); }

  void finish_number(char* start, char* end) {
    CASBOOK_ASSERT(end - start <= 9);
    start[-3] = static_cast<char>('0' + (end - start));
    finish_line(end);
  }

  void add(std::string_view word) {
    char* const start =
        std::copy_n("\r\n", 2, write_header(reserve(word.size()), '$', word.size()));
    finish_line(std::copy(word.begin(), word.end(), start));
  }

  void add(uint32_t number) {
    char* const start = begin_number();
    finish_number(start, std::to_chars(start, start + kDigitsMax, number).ptr);
  }

  void add(Cents cents) {
    CASBOOK_ASSERT(std::in_range<uint32_t>(cents.value));
    const auto value = static_cast<uint32_t>(cents.value);
    char* const start = begin_number();
    char* end = std::to_chars(start, start + kDigitsMax, value / 100).ptr;
    *end++ = '.';
    *end++ = static_cast<char>('0' + value / 10 % 10);
    *end++ = static_cast<char>('0' + value % 10);
    finish_number(start, end);
  }

  void add(Uuid id) {
    char* at = std::copy_n("$36\r\n", 5, reserve(36));
#pragma GCC unroll 16
    for (int i = 0; i < 16; ++i) {
      if (i == 4 || i == 6 || i == 8 || i == 10) *at++ = '-';
      const uint8_t byte = (i < 8 ? id.high : id.low) >> (56 - i % 8 * 8);
      at = std::copy_n(kHexPairs[byte].data(), 2, at);
    }
    finish_line(at);
  }

  std::array<char, 128 << 10> buffer_;
  size_t used_bytes_ = 0;
};

}  // namespace casbook::load
