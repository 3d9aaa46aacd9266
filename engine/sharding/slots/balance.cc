#include "slots/balance.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "base/assert.h"

namespace casbook::sharding {

namespace {

constexpr double kEvenPart = 0.1, kLoadTolerance = 0.05;

// Gives each slot whose load exceeds a group's share its own group, preferably its current one.
// Removes those groups from `open`, and returns the share of each remaining group.
double place_hot_slots(std::vector<uint32_t>& owners, const std::vector<double>& loads,
                       std::set<uint32_t>& open, std::vector<bool>& is_hot) {
  std::vector<uint32_t> slots(kSlotCount), unassigned;
  std::iota(slots.begin(), slots.end(), 0);
  std::ranges::sort(slots, std::greater(), [&](uint32_t slot) { return loads[slot]; });
  double rest = 1, count = static_cast<double>(open.size());
  for (const uint32_t slot : slots) {
    if (count == 1 || loads[slot] <= rest / count) break;
    is_hot[slot] = true, rest -= loads[slot], --count;
    if (open.erase(owners[slot]) == 0) unassigned.push_back(slot);
  }
  for (const uint32_t slot : unassigned) owners[slot] = open.extract(*open.rbegin()).value();
  return rest / count;
}

}  // namespace

std::vector<double> share_load(const book::SlotWeights& weights) {
  CASBOOK_ASSERT(weights.accounts.size() == kSlotCount && weights.payments.size() == kSlotCount);
  std::vector<double> loads(kSlotCount, kEvenPart / kSlotCount);
  double sum = kEvenPart;
  for (const std::vector<uint64_t>* counts : {&weights.accounts, &weights.payments}) {
    const double all = std::accumulate(counts->begin(), counts->end(), 0.0);
    if (all == 0) continue;
    const double part = (1 - kEvenPart) / 2;
    for (uint32_t slot = 0; slot < kSlotCount; ++slot)
      loads[slot] += part * static_cast<double>((*counts)[slot]) / all;
    sum += part;
  }
  for (double& load : loads) load /= sum;
  return loads;
}

// Assigns slots from the highest down, filling one group at a time, to keep ranges contiguous.
// Between two groups that share the load, a slot moves only if that improves their balance.
std::vector<uint32_t> balance_slots(std::vector<uint32_t> owners, const std::vector<double>& loads,
                                    const std::set<uint32_t>& groups) {
  CASBOOK_ASSERT(!groups.empty());
  CASBOOK_ASSERT(owners.size() == kSlotCount && loads.size() == kSlotCount);
  std::set<uint32_t> open = groups;
  std::vector<bool> is_hot(kSlotCount);
  const double share = place_hot_slots(owners, loads, open, is_hot);
  std::map<uint32_t, double> excess;
  for (const uint32_t group : open) excess[group] = -share;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (!is_hot[slot]) excess[owners[slot]] += loads[slot];
  const auto is_near = [&](const auto& of) {
    return open.contains(of.first) && std::abs(of.second) <= kLoadTolerance * share;
  };
  if (std::ranges::all_of(excess, is_near)) return owners;
  const auto has_less = [&](uint32_t one, uint32_t other) { return excess[one] < excess[other]; };
  uint32_t target = *std::ranges::min_element(open, has_less);
  for (uint32_t slot = kSlotCount; slot-- > 0;) {
    const uint32_t source = owners[slot];
    const double load = loads[slot];
    if (excess[target] + load / 2 > 0) target = *std::ranges::min_element(open, has_less);
    const bool is_better = excess[source] > load / 2 && excess[source] - excess[target] > load;
    if (is_hot[slot] || (open.contains(source) && !is_better)) continue;
    owners[slot] = target;
    excess[source] -= load, excess[target] += load;
  }
  return owners;
}

}  // namespace casbook::sharding
