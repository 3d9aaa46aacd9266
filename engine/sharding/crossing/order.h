// A request by the IDs of its accounts, for when one book does not have all that it needs.
#pragma once

#include <vector>

#include "api/core.h"
#include "book/accounts/payment_record.h"
#include "crossing/original.h"

namespace casbook::sharding {

struct Order {
  Payment payment;  // of its postings' accounts only the ledger counts
  std::array<AccountId, kPaymentPostingsMax> accounts{};
  book::Relation relation{};
  bool keeps_hold = false;
  uint32_t slot = 0;  // of the account that the request names, if it has no postings
  const Original* original = nullptr;  // of a refund

  uint64_t original_lsn() const {
    return original ? Position{original->records.front().position}.lsn() : 0;
  }
  // Returns what is stored for its ID, if it is this payment: book/accounts/slot_check.h.
  uint64_t content() const;
};

// Returns the answer that this book has under the order's ID: outcome_unknown while it crosses.
std::optional<Result<Receipt>> find_answer(const api::Core& core, const Order& order);

}  // namespace casbook::sharding
