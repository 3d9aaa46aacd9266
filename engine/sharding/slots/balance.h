// Computes a balanced assignment of slots that needs few moves.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "slots/slot_weights.h"

namespace casbook::sharding {

// Returns each slot's fraction of the total load. Accounts and payments have equal weight, and a
// tenth is spread evenly to allow for future accounts.
std::vector<double> share_load(const book::SlotWeights& weights);

// Returns new owners that give each of `groups` about the same load, and other groups none. Nothing
// moves if each is within 5% of its share. Precondition: `groups` is not empty.
std::vector<uint32_t> balance_slots(std::vector<uint32_t> owners, const std::vector<double>& loads,
                                    const std::set<uint32_t>& groups);

}  // namespace casbook::sharding
