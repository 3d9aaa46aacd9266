// Records refusals under their IDs without judging the requests.
//
// LINEARIZATION POINT: the claim of the commit, which writes the IDs as a payment does. A request
// with one of these IDs therefore either commits first, or gets the refusal.
#pragma once

#include <casbook/session.h>

#include "book/pay/compound.h"

namespace casbook::daemon {

// `codes` has the answer for each request. Returns false, and changes nothing, if the book has
// answered any of the IDs. Errors: those of a payment that are not recorded.
Result<bool> record_refusal(Session& session, const book::Compound& sent,
                            std::span<const Payment> booked, std::span<const Code> codes);

}  // namespace casbook::daemon
