// The client's answers, from the replies that docs/gateway.md describes.
#pragma once

#include "client/calls/backend.h"
#include "client/wire/reply_reader.h"

namespace casbook::client {

// Precondition: the request is not an AcquireLease.
AnyAnswer read_answer(const AnyRequest& request, const ReplyPart& reply);
// Reads "token" or "epoch:token".
Fence read_fence(const std::string& lease, const ReplyPart& reply);

}  // namespace casbook::client
