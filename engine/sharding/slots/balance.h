// A balanced map of slots, by few moves.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "slots/slot_weights.h"

namespace casbook::sharding {

// Returns each slot's part of the load; they sum to 1. Accounts and payments weigh alike. A tenth
// is spread evenly, for the accounts that are yet to be opened.
std::vector<double> share_load(const book::SlotWeights& weights);

// Returns who shall have each slot, so that each of `groups` has about the same load and any other
// none. Nothing moves where each is within a twentieth of its share. Precondition: there is a
// group.
std::vector<uint32_t> balance_slots(std::vector<uint32_t> owners, const std::vector<double>& loads,
                                    const std::set<uint32_t>& groups);

}  // namespace casbook::sharding
