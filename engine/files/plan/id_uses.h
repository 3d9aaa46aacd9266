// What the book has stored under payment IDs, read for many IDs at once.
#pragma once

#include "client/direct/command_book.h"

namespace casbook::files {

enum class IdUse {
  unused,
  refused,  // the refusal is recorded, so no money can move under this ID
  taken,    // the payment is executed, or it may be: it is on its way, or hidden from the user
};

// This many IDs are worth a round trip to a gateway.
constexpr size_t kIdsInQuery = 8192;

// These refusals use up the payment ID.
constexpr Code kRecordedRefusals[] = {Code::account_closed,         Code::account_frozen,
                                      Code::insufficient_available, Code::ceiling_exceeded,
                                      Code::payee_missing,          Code::linked_refused};

IdUse use_of_answer(const service::StoredAnswer& answer);
// Returns the uses in the order of the IDs.
Result<std::vector<IdUse>> find_id_uses(client::CommandBook& book, std::span<const PaymentId> ids);

}  // namespace casbook::files
