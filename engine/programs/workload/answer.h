// The result of a payment, packed into one word so that a killed payer cannot leave half of it.
#pragma once

#include <casbook/payment.h>

namespace casbook::workload {

class Answer {
 public:
  // The outcome is not known.
  constexpr Answer() = default;
  constexpr explicit Answer(uint64_t word) : word_(word) {}
  static constexpr Answer executed_at(Position position) { return Answer(position.value); }
  // A refusal that is recorded under the payment's id.
  static constexpr Answer refused_at(Position position) {
    return Answer(kRefusedBit | position.value);
  }
  // A refusal because of a stale lease, which the book does not record.
  static constexpr Answer stale() { return Answer(~uint64_t{0}); }
  // Any other error than a recorded refusal or a stale lease gives an unknown outcome.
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
  constexpr Position position() const { return {word_ & ~kRefusedBit}; }
  constexpr uint64_t word() const { return word_; }
  constexpr bool operator==(const Answer&) const = default;

 private:
  static constexpr uint64_t kRefusedBit = uint64_t{1} << 63;  // a position's term has 15 bits

  uint64_t word_ = 0;
};

}  // namespace casbook::workload
