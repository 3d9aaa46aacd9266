// The client's answers, from the replies that docs/gateway.md describes.
#pragma once

#include "client/calls/backend.h"
#include "client/wire/reply_reader.h"

namespace casbook::client {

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
