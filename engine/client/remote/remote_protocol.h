// Translates between the client's requests and the gateway's protocol.
#pragma once

#include "client/calls/backend.h"
#include "client/calls/resolution.h"
#include "service/requests/validation.h"
#include "client/wire/book_identity.h"
#include "client/wire/reply_reader.h"

namespace casbook::client {

// The gateway's command for each request of the client.

// `scale` is for a changed account. If the facts lack a ledger, it fails and sets `missing_ledger`.
Result<GatewayRequest> write_request(const Request& request, const BookFacts& facts, uint32_t scale,
                                     std::string& missing_ledger);
GatewayRequest write_ending_command(const FloorKey& key);

// The client's answers, from the replies that docs/gateway.md describes.

// These leave the texts as they were sent.
Paid read_paid(const ReplyPart& reply);
AccountView read_account_view(const ReplyPart& reply);
HoldView read_hold_view(const ReplyPart& reply);
PaymentView read_payment_view(const ReplyPart& reply);
// Precondition: the request is not an AcquireLease.
AnyAnswer read_answer(const AnyRequest& request, const ReplyPart& reply);
// Reads "token" or "epoch:token".
Fence read_fence(const std::string& lease, const ReplyPart& reply);

}  // namespace casbook::client
