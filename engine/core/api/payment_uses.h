// The uses of a payment id in the log. An id can have several up to PaymentIds::reuse_horizon().
#pragma once

#include <algorithm>
#include <optional>
#include <span>

#include <casbook/book.h>

#include "base/error.h"
#include "base/quote.h"
#include "book/payment_kinds.h"

namespace casbook::api {

// Returns the payments, holds and refusals of a record: none, one, or those of a list.
inline std::span<const PaymentInfo> payments_of(const LogRecord& record) {
  if (!record.linked.empty() || !record.payment.record_held) return record.linked;
  return {&record.payment, 1};
}

// Returns the record's payment, hold or refusal with that id. The end of a hold has the hold's id,
// but is not a use of it.
inline std::optional<PaymentInfo> find_use(const LogRecord& record, const PaymentId& id) {
  for (const PaymentInfo& payment : payments_of(record))
    if (payment.record_held && payment.id == id && book::has_own_id(payment)) return payment;
  return std::nullopt;
}

// Returns the use of the id in a record that was fetched by its position. Errors: payment_missing,
// also for a position that a recovery undid; the other errors of fetching.
inline Result<PaymentInfo> expect_use(const Result<LogRecord>& record, const PaymentId& id,
                                      Position position) {
  if (!record && record.error().code != Code::undone) return record.error();
  if (const auto use = record ? find_use(*record, id) : std::nullopt) return *use;
  return base::error_of(Code::payment_missing, "there is no payment " +
                                                   base::quoted(id.value.text()) + " at position " +
                                                   std::to_string(position.value));
}

// Returns whether the record moved money under that id. A hold does not count, because a payment
// that another group refuses begins as one.
inline bool has_paid(const LogRecord& record, const PaymentId& id) {
  const auto use = find_use(record, id);
  return use && use->executed && book::is_transfer(use->kind);
}

// Returns the answer to the retry of a balancing payment whose record could not be read. It is not
// the cause itself, which a caller could take for a refusal of the payment.
inline Error amount_unknown(const Error& cause) {
  return {.code = Code::outcome_unknown,
          .replayed = true,
          .detail = "the payment was executed before, but its amount could not be read: " +
                    base::cause_of(cause)};
}

inline Error refund_of_another(Position original) {
  return base::error_of(Code::payment_conflict,
                        "this ID has refunded another payment than the one at position " +
                            std::to_string(original.value));
}

// Returns whether Book::refunded() has failed only because this book does not have the sums.
inline bool lacks_sums(const Error& error) {
  return error.code == Code::payment_too_old || error.code == Code::slot_moved;
}

// A refund's content has the ID of its original, but not the position. So this checks that the
// replayed `refund` concerned the chosen payment. If its record does not tell, the payment must at
// least be older, and have been refunded.
inline Result<void> expect_refund_of(const Book& book, const PaymentInfo& original,
                                     const PaymentInfo& refund) {
  if (refund.original_lsn == original.position.lsn()) return {};
  if (refund.original_lsn != 0 || refund.position < original.position)
    return refund_of_another(original.position);
  const auto sums = book.refunded(original);
  if (!sums && !lacks_sums(sums.error())) return sums.error();
  if (!sums || std::ranges::any_of(*sums, [](Amount sum) { return sum != 0; })) return {};
  return refund_of_another(original.position);
}

}  // namespace casbook::api
