// A compound request has payments that commit together with each other, with a hold, or with
// refunded sums. The functions here examine a request without reading the book.
#pragma once

#include <span>

#include <casbook/payment_request.h>

#include "book/accounts/slot_check.h"

namespace casbook::book {

constexpr uint32_t kLinkedPaymentsMax = kLinkedPostingsMax / 2;

struct Compound {
  std::span<const Payment> payments;    // only a list has more than one
  std::span<const PaymentTerms> terms;  // one for each payment, or none if all are plain
  bool is_list = false;
  PayerSlot slot{};  // of its payments that have no postings
  // The key of its only ID, if CompoundPayer::prefetch() has had the request in the same file.
  const PaymentIds::Key* prefetched = nullptr;

  static Compound of_one(const Payment& payment, const PaymentTerms& terms) {
    return {{&payment, 1}, {&terms, 1}};
  }
  static Compound of_list(std::span<const Payment> payments,
                          std::span<const PaymentTerms> terms = {}) {
    return {payments, terms, true};
  }

  const PaymentTerms& terms_of(size_t index) const {
    return terms.empty() ? kPlainTerms : terms[index];
  }
  // Adds the payment's index to the refusal of a list.
  Error at_payment(Error refusal, size_t index) const {
    if (is_list) refusal.payment = static_cast<uint32_t>(index);
    return refusal;
  }
};

// Errors: bad_argument.
Result<void> check_compound(const Compound& request);
// Checks the number and amounts of a payment's postings, and that they balance.
Result<void> check_postings(const Payment& payment);
// Checks a payment that is sent by itself. Errors: bad_argument.
Result<void> check_single(const Payment& payment);

// Returns whether the terms describe an ordinary payment, as Session::pay() makes.
bool is_plain(const PaymentTerms& terms);
// Returns the most entries that the request's holds and refunds can add to its commit.
size_t count_table_entries(const Compound& request);
// Returns the hash by which a retry of that payment of the request is recognised.
uint64_t content_of(const Compound& request, size_t payment);

}  // namespace casbook::book
