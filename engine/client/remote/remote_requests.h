// Where and how each request of the client goes to a gateway.
#pragma once

#include "client/calls/resolution.h"
#include "client/wire/book_identity.h"

namespace casbook::client {

// Such a list is sent as its transfer, which may then cross groups.
inline bool is_list_of_one(const AnyRequest& request) {
  return is_one_of<Linked>(request) && transfers_of(request).size() == 1;
}

// Errors: bad_argument for what a sharded deployment cannot do; quota_exceeded if it is too long.
Result<GatewayRequest> write_request(const Request& request, const BookFacts& facts);
GatewayRequest write_ending_request(const FloorKey& key);

// Precondition: the request is not about a lease.
Result<AnyAnswer> read_answer_of(const AnyRequest& request, const Result<std::string>& reply);

}  // namespace casbook::client
