// Ranges that contain running numbers on disk. A number outside all of them needs no further look,
// so such IDs take no room in the filter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "book/ids/id_form.h"

namespace casbook::book {

__extension__ using IdNumber = unsigned __int128;

// Precondition: the ID is a number.
inline IdNumber number_of(const IdForm& form) {
  return IdNumber{form.words[1]} << 64 | form.words[0];
}

// Both ends are included. They are stored as words, which need no wider alignment.
class NumberSpan {
 public:
  NumberSpan() = default;
  NumberSpan(IdNumber first, IdNumber last)
      : words_{static_cast<uint64_t>(first), static_cast<uint64_t>(first >> 64),
               static_cast<uint64_t>(last), static_cast<uint64_t>(last >> 64)} {}
  static NumberSpan none() { return {~IdNumber{0}, 0}; }

  IdNumber first() const { return IdNumber{words_[1]} << 64 | words_[0]; }
  IdNumber last() const { return IdNumber{words_[3]} << 64 | words_[2]; }
  bool has(IdNumber number) const { return number >= first() && number <= last(); }
  NumberSpan join(const NumberSpan& other) const;
  // Returns 0 if they overlap.
  IdNumber distance(const NumberSpan& other) const;

 private:
  uint64_t words_[4] = {};
};

// A bounded set of spans in ascending order. It may contain more than was added, never less.
class NumberRanges {
 public:
  static constexpr size_t kSpansMax = 16;

  // Stays in bounds even if the object was read from damaged memory.
  std::span<const NumberSpan> spans() const {
    return {spans_, count_ < kSpansMax ? count_ : kSpansMax};
  }
  bool has(IdNumber number) const {
    for (const NumberSpan& span : spans())
      if (number <= span.last()) return number >= span.first();
    return false;
  }
  // Returns whether add() would have to bridge a wide gap, in which a counter may be running.
  bool is_too_full_for(const NumberSpan& span) const;
  void add(const NumberSpan& span);
  void add(const NumberRanges& other);

 private:
  uint64_t count_ = 0;
  NumberSpan spans_[kSpansMax];
};

}  // namespace casbook::book
