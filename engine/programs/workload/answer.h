// What a payer was told of a payment, in one word: written at once, it outlives its payer.
#pragma once

#include <casbook/payment.h>

namespace casbook::workload {

class Answer {
 public:
  // None yet, or none that says what became of the payment.
  constexpr Answer() = default;
  constexpr explicit Answer(uint64_t word) : word_(word) {}
  static constexpr Answer executed_at(Position position) { return Answer(position.value); }
  // A refusal that is recorded under the payment's id.
  static constexpr Answer refused_at(Position position) {
    return Answer(kRefusedBit | position.value);
  }
  // Refused for the sake of its lease: nothing is in the book.
  static constexpr Answer stale() { return Answer(~uint64_t{0}); }
  // None for an error that leaves it open, or that a payer may not get.
  static Answer of(const Result<Receipt>& result) {
    if (result) return executed_at(result->position);
    const Error& error = result.error();
    if (error.is_recorded()) return refused_at({error.position});
    const bool is_stale = error.code == Code::lease_superseded || error.code == Code::lease_missing;
    return is_stale ? stale() : Answer();
  }

  constexpr bool is_none() const { return word_ == 0; }
  constexpr bool is_stale() const { return *this == stale(); }
  constexpr bool is_executed() const { return word_ != 0 && !(word_ & kRefusedBit); }
  // Of the receipt or the recorded refusal.
  constexpr Position position() const { return {word_ & ~kRefusedBit}; }
  constexpr uint64_t word() const { return word_; }
  constexpr bool operator==(const Answer&) const = default;

 private:
  static constexpr uint64_t kRefusedBit = uint64_t{1} << 63;  // a position's term has 15 bits

  uint64_t word_ = 0;
};

}  // namespace casbook::workload
