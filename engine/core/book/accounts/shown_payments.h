// The payments of a record as their callers have sent them. A payment to another group holds its
// money until that group has decided. The log has those holds, but statements and feeds omit them.
#pragma once

#include "book/accounts/payment_record.h"

namespace casbook::book {

constexpr std::string_view kSlotMoveId = "casbook:slot-move";

// Returns whether the record places, changes or ends a hold of a payment across groups.
bool is_step_of_crossing(const Tables& tables, const log::Record& record);

// Takes a payment of such a record. Returns false if it is only an internal hold or its end.
bool hide_internal_hold(PaymentInfo& payment);

std::vector<PaymentInfo> read_shown_payments(const Tables& tables, const log::Record& record);

// Returns whether the payment only brings money or a hold with its slot, or takes it away.
bool is_step_of_move(const Tables& tables, const log::Record& record, const PaymentInfo& payment);

}  // namespace casbook::book
