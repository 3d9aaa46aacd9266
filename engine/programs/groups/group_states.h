// What the groups say about themselves and their slots.
#pragma once

#include "groups/command_context.h"

namespace casbook::groups {

using Owners = std::vector<uint32_t>;

struct GroupStates {
  Books books;
  std::map<uint32_t, Error> failures;
  Owners owners;
  std::map<uint32_t, sharding::SlotWeights> own_weights;
  sharding::SlotWeights weights{std::vector<uint64_t>(kSlotCount),
                                std::vector<uint64_t>(kSlotCount)};
};
GroupStates read_group_states(CommandContext& context, bool weighs);

// Returns what keeps slots from moving to or from one group.
// Precondition: `found` was weighed, and has no failures.
std::vector<std::string> find_obstacles(uint32_t group, const GroupStates& found,
                                        const Owners& planned);

}  // namespace casbook::groups
