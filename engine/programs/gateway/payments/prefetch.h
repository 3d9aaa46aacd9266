// Reads ahead in a pipeline of payments, so that their cache misses and disk reads overlap.
#pragma once

#include <string_view>
#include <vector>

#include <casbook/payment.h>

#include "gateway/commands/book_file.h"
#include "gateway/commands/flat_request.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

constexpr size_t kPrefetchedRequestsMax = AccountCache::kWordsMax / 2;

// Prefetches the ID and the first two accounts of each payment, hold and capture among `requests`,
// and ignores all other requests. It changes no reply. Precondition: each reader holds a complete
// request, and there are at most kPrefetchedRequestsMax.
// `decoded` has the request of each frame, at the same index.
void prefetch_payments(BookFile& file, std::span<const RequestReader> requests,
                       std::span<const FlatRequest> decoded);

// Returns the ID that a request refunds or looks up, or nothing. A wrong guess only costs time.
std::string_view guess_sought_id(Words words, const FlatRequest* flat);
// Returns the first IDs that the complete requests in `input` refund or look up.
std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max);

}  // namespace casbook::gateway
