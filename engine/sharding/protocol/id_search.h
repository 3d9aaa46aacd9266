// Looks for a payment's ID with each of its debits, so that their order does not matter.
#pragma once

#include "crossing/order.h"
#include "protocol/group_reader.h"

namespace casbook::sharding {

Result<IdUse> read_id_use(const api::Core& core, const ReadIdUse& request);

// Returns the slots of the order's debits that other groups own. A refund of all that is left
// debits every payee of its original.
std::vector<uint32_t> list_remote_debit_slots(const api::Core& core, const Order& order);

// Fails with payment_conflict if a payer of one of those slots has used the ID, and otherwise as
// GroupReader::ask() does. It blocks.
Result<void> check_unused_in_slots(const GroupReader& groups, const PaymentId& id,
                                   std::span<const uint32_t> slots);

}  // namespace casbook::sharding
