// Fetches the payments that a batch of postponed requests refunds or looks up.
#pragma once

#include "api/fetched_payments.h"
#include "client/calls/request.h"

namespace casbook::client {

// Blocks. It fetches nothing for a single payment, whose own search costs no more.
api::FetchedPayments fetch_originals(const api::Core& core, Requests requests);

}  // namespace casbook::client
