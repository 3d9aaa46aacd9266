// A request by the IDs of its accounts, for when one book does not have all that it needs.
#pragma once

#include <vector>

#include "api/core.h"
#include "book/accounts/payment_record.h"
#include "book/pay/refunds.h"

namespace casbook::sharding {

// A payment or capture as the history of one group has it. Of a payment across groups that is one
// half.
struct RecordedPayment {
  struct Line {
    ExternalId account;
    std::string ledger;
    Side side = Side::debit;
    Amount amount = 0;
    bool is_remote = false;  // another group has booked it
  };

  uint32_t group = 0;
  ExternalId id;
  uint64_t position = 0;
  int64_t time_ms = 0;
  std::vector<Line> lines;
  book::Refunded refunded{};  // in that group, by line
  bool is_part = false;       // the payment has credited accounts that the record does not
};

// Returns whether the account has received money by the payment, so that it can refund it.
bool is_refundable_by(const PaymentInfo& payment, Account account);
// `note` is that of the payment's record. Errors: payment_too_old if the book has discarded the
// sums; bad_argument for half of a payment that does not name the other.
Result<RecordedPayment> describe_recorded(const api::Core& core, const PaymentInfo& payment,
                                          const std::optional<book::CrossingNote>& note);

struct Order {
  Payment payment;  // of its postings' accounts only the ledger counts
  std::array<AccountId, kPaymentPostingsMax> accounts{};
  book::Relation relation{};
  bool keeps_hold = false;
  uint32_t slot = 0;  // of the account that the request names, if it has no postings
  // Of a refund: its payment, and the end of this book's log before that was looked for.
  const RecordedPayment* original = nullptr;
  Position asked_at{};

  uint64_t original_lsn() const { return original ? Position{original->position}.lsn() : 0; }
  // Returns what is stored for its ID, if it is this payment: book/accounts/slot_check.h.
  uint64_t content() const;
};

// Returns the answer that this book has under the order's ID: outcome_unknown while it crosses.
std::optional<Result<Receipt>> find_answer(const api::Core& core, const Order& order);

}  // namespace casbook::sharding
