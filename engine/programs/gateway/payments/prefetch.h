// Prefetching for the payments of a pipeline, so that their cache misses overlap.
#pragma once

#include "gateway/commands/book_file.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

constexpr size_t kPrefetchedRequestsMax = AccountCache::kWordsMax / 2;

// Prefetches the ID and the first two accounts of each payment, hold and capture among `requests`,
// and ignores all other requests. It changes no reply. Precondition: each reader holds a complete
// request, and there are at most kPrefetchedRequestsMax.
void prefetch_payments(BookFile& file, std::span<const RequestReader> requests);

}  // namespace casbook::gateway
