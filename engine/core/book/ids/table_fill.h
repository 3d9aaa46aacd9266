// Estimates how full the table of payment IDs is.
// At its configured capacity, it refuses fewer than one ID in a million.
#pragma once

#include "commit/store.h"

namespace casbook::book {

// A quick estimate takes some 100 us, and a close one a few milliseconds.
enum class SampledBuckets : uint64_t { quick = 256, close = 8192 };
// Returns the share of the configured capacity that is taken by IDs which are not on disk yet.
double estimate_id_share(const commit::Store& store, SampledBuckets sample = SampledBuckets::quick);

}  // namespace casbook::book
