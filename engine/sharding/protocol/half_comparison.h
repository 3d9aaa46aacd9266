// Compares what the two groups of each payment across groups have recorded of it.
//
// It compares the payments that had finished when the audit was taken. Where only the newer part of
// a history is read, attempts bound the comparison, so it depends on no clock: a source finishes an
// attempt after that position, and a target decides the attempts of one source in their order.
#pragma once

#include "protocol/audit.h"

namespace casbook::sharding {

struct HalfComparison {
  uint64_t payments = 0;
  std::vector<std::string> problems{};
};

// Reads at most `records_max` of each group's newest records, and none before a gap. It leaves out
// the groups that have no journal or run an earlier release.
Result<HalfComparison> compare_halves(Link& link, uint64_t cluster, const ClusterAudit& audit,
                                      uint64_t records_max, std::chrono::milliseconds timeout);

}  // namespace casbook::sharding
