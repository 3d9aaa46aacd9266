// Checks of a payment that do not read the book.
#pragma once

#include <algorithm>
#include <span>

#include <casbook/payment.h>

#include "book/layout.h"
#include "book/payment_kinds.h"
#include "book/posting_sums.h"
#include "book/user_names.h"

namespace casbook::book {

// Checks each posting rather than the net amount, so no money passes through a frozen account.
inline bool is_frozen_for(const Payment& payment, uint32_t account, uint64_t traits) {
  if (!(traits & (kDebitsFrozen | kCreditsFrozen))) return false;
  const auto postings = postings_of(payment);
  return std::any_of(postings.begin(), postings.end(), [&](const Posting& posting) {
    return posting.account.index == account &&
           traits & (posting.side == Side::credit ? kCreditsFrozen : kDebitsFrozen);
  });
}

// Returns what is wrong with id, guards, user or reference, or null.
inline const char* defect_beside_postings(const Payment& payment) {
  if (payment.id().value.kind() == ExternalId::Kind::none) return "the payment ID is missing";
  if (payment.guard_count() > kGuardsMax) return "guards: expected at most 4";
  if (const char* defect = defect_of_user(payment.user())) return defect;
  const std::string_view reference = payment.reference();
  if (reference.size() > kReferenceBytesMax) return "reference: expected at most 140 bytes";
  return reference.find('\0') != reference.npos ? "reference: expected text without a zero byte"
                                                : nullptr;
}

inline Error at_posting(Error refusal, const Payment& payment, uint32_t posting) {
  refusal.posting = posting;
  refusal.account = payment.postings()[posting].account;
  return refusal;
}

}  // namespace casbook::book
