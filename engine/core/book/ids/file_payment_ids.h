// What the payment IDs that `casbook apply` generates show of the file that they are from.
#pragma once

#include <optional>
#include <string>

#include <casbook/payment.h>

namespace casbook::book {

// Returns the MsgId of an ID like MsgId/PmtInfId/N, and "BATCH/" of an ID like BATCH/HASH-N. The ID
// may also be the retry ID of one of these.
std::optional<std::string> find_file_in_id(const PaymentId& id);
std::optional<std::string_view> find_file_in_text(std::string_view id);

// A record does not say whether `apply` has sent an ID. So an entry that is made from a record
// keeps the file that the ID may name.
PaymentId mark_recorded_id(PaymentId id);

// Returns whether the ID looks like the hash that replaces a long generated ID.
bool may_be_hashed_id(const PaymentId& id);

// Returns the number that stands for a result of find_file_in_id(). For a message, it is the first
// word of its transfer keys.
uint64_t tag_of_file(std::string_view name);

// The part of a tag that the entry of a payment ID has room for.
using ShortTag = uint32_t;
constexpr ShortTag shorten_tag(uint64_t tag) { return static_cast<ShortTag>(tag); }

}  // namespace casbook::book
