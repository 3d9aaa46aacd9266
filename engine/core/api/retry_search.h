// Follows the refusal of an order to the payment that its retry has made.
#pragma once

#include <functional>

#include "api/payment_search.h"
#include "book/ids/retry_id.h"

namespace casbook::api {

// Returns find(selector), or else the executed payment under the retry ID. `find` returns a Result,
// and `payment_of` gets the PaymentInfo from its value.
auto find_order(const PaymentSelector& selector, const auto& find, const auto& payment_of) {
  auto own = find(selector);
  const bool may_be_elsewhere = selector.position
                                    ? Lookup(own).is_absent()
                                    : own && book::may_be_retried(std::invoke(payment_of, *own));
  if (selector.is_recent || !may_be_elsewhere) return own;
  // A retry is later than its refusal, so the book knows its ID if it knows that of the refusal.
  auto recent =
      selector.position ? own : find({.id = selector.id, .is_recent = true, .slot = selector.slot});
  if (Lookup(recent).has_failed()) return recent;
  auto retry = find({book::make_retry_id(selector.id), selector.position, static_cast<bool>(recent),
                     false, selector.slot});
  return Lookup(retry).has_failed() || (retry && std::invoke(payment_of, *retry).executed) ? retry
                                                                                           : own;
}

// Does that with the function find_payment() of a service or a view.
Result<FoundPayment> find_order(auto& book, const PaymentSelector& selector) {
  return find_order(
      selector, [&book](const PaymentSelector& one) { return book.find_payment(one); },
      &FoundPayment::payment);
}

}  // namespace casbook::api
