// Makes payments in the shapes that users send.
#pragma once

#include <span>
#include <vector>

#include <casbook/casbook.h>

#include "harness.h"

namespace casbook::bench {

// The first two forms are made from integers. The others are written as text and then parsed.
enum class IdStyle : uint8_t {
  uuid,
  uuid7,
  uuid_text,
  uuid7_text,     // the time and random bits
  provider_text,  // "pi_" and 24 random characters
  ulid_text,
  order_text,  // "order:" and a UUID, 42 bytes
};

struct PaymentShape {
  IdStyle id = IdStyle::uuid;
  bool has_reference = false;  // of 30 bytes
  bool has_fee = false;        // a third posting, always to the same account
};

// Returns whether the library takes IDs of this style.
bool is_accepted(IdStyle style);

// Writes the 36 characters of a UUIDv7, and returns their end.
char* write_uuid7(char* out, Random& random, uint64_t now_ms);

// Returns a number that no earlier call in this process has returned.
uint64_t take_series();

// Makers with different series never make the same ID.
class PaymentMaker {
 public:
  // Precondition: there are at least three accounts, of one ledger and with consecutive indexes.
  // They outlive the maker.
  PaymentMaker(const std::vector<Account>& accounts, PaymentShape shape, uint64_t series);

  // Overwrites each element with a new payment between two accounts that are chosen at random.
  void fill(std::span<Payment> payments);

 private:
  PaymentId make_id(uint64_t now_ms);
  // Computes the handle if the table is so large that reading it would add a cache miss.
  Account make_account(uint64_t offset) const;

  const std::span<const Account> accounts_;
  Account first_account_{};
  const uint64_t account_count_;
  const PaymentShape shape_;
  const uint64_t series_;
  uint64_t made_ = 0;
  Random random_;
};

}  // namespace casbook::bench
