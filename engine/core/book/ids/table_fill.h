// Estimates how full the table of payment IDs is.
//
// A long ID takes two entries of a bucket and can leave one unusable, so it counts as three. With
// that weight, a table at its configured capacity refuses fewer than one ID in a million.
#pragma once

#include "commit/store.h"

namespace casbook::book {

constexpr uint64_t kLongIdWeight = 3;

// A quick estimate takes some 100 us, and a close one a few milliseconds.
enum class SampledBuckets : uint64_t { quick = 256, close = 8192 };
// Returns the share of the configured capacity that is taken by IDs which are not on disk yet.
double estimate_id_share(const commit::Store& store, SampledBuckets sample = SampledBuckets::quick);

}  // namespace casbook::book
