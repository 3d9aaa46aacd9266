// Cuts the power at a chosen step of one activity, and checks the book and its files afterwards.
#pragma once

#include <vector>

#include "machine/support/simulation.h"

namespace casbook::machine {

// Returns the names of the activities.
std::vector<std::string> list_swept_activities();

struct PowerCut {
  std::string activity;
  uint64_t nth = 1;  // These two are as in Faults::arm_blackout().
  std::string dropped_sync{};
};

// If the activity has fewer steps, the cut follows it, and the count "interrupted" is 0.
Outcome simulate_power_cut(uint64_t seed, const PowerCut& cut);

}  // namespace casbook::machine
