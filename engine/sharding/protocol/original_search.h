// Collects from the groups the records of a payment and its refunded sums. Blocking.
#pragma once

#include "protocol/group_reader.h"

namespace casbook::sharding {

Result<MovedSumsReport> read_moved_sums(const api::Core& core, const ReadMovedSums& request);

// Returns all that plan_refund() needs for the order, or nothing if no group has the payment.
// It fails as GroupReader::ask() does, and with bad_argument if several payments fit.
Result<std::optional<Original>> find_original(const GroupReader& groups, FindPayment request,
                                              const Order& refund);

// Returns what has been refunded of a payment, by posting.
Result<book::Refunded> sum_refunds(const GroupReader& groups, const PastPayment& payment);

// Returns the record of an answer that has come to this book with its slot, if a group that is up
// has it.
std::optional<PastPayment> find_moved_record(const GroupReader& groups, const PaymentInfo& answer,
                                             book::PayerSlot slot);

}  // namespace casbook::sharding
