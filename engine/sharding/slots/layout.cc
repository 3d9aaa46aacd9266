#include "slots/layout.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <sstream>

#include <nlohmann/json.hpp>

#include "base/assert.h"
#include "base/error.h"

namespace casbook::sharding {
namespace {

constexpr int kLayoutFormat = 1;  // bump when a field changes its meaning

Error bad_layout(const std::string& expected) {
  return base::bad_argument("the layout in etcd is invalid: expected " + expected);
}

Result<void> read_groups(const nlohmann::json& list, Layout& layout) {
  for (const auto& entry : list) {
    const auto group = entry.at("group").get<uint32_t>();
    const book::GroupHosts hosts{entry.at("hosts"), entry.at("revision")};
    if (group == 0 || group > kGroupsMax || hosts.hosts.size() > book::kHostsBytesMax ||
        !layout.groups.emplace(group, hosts).second)
      return bad_layout(
          "distinct group numbers from 1 to 32, each with at most 224 bytes of hosts");
  }
  return {};
}

Result<void> read_owners(const nlohmann::json& list, Layout& layout) {
  layout.owners.clear();
  for (const auto& entry : list) {
    const auto [first, last, group] = entry.get<std::array<uint32_t, 3>>();
    if (first != layout.owners.size() || last < first || last >= kSlotCount ||
        !layout.groups.contains(group))
      return bad_layout("consecutive slot ranges, each assigned to a listed group");
    layout.owners.resize(last + 1, group);
  }
  return layout.owners.size() == kSlotCount ? Result<void>()
                                            : bad_layout("an owner for all 16384 slots");
}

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

std::vector<SlotRun> runs_of(const std::vector<book::SlotState>& states) {
  std::vector<SlotRun> runs;
  for (uint32_t slot = 0; slot < states.size(); ++slot) {
    const book::SlotState& state = states[slot];
    if (runs.empty() || runs.back().group != state.group || runs.back().epoch != state.epoch)
      runs.push_back({slot, slot, state.group, state.epoch});
    runs.back().last = slot;
  }
  return runs;
}

std::vector<SlotRun> runs_of(const std::vector<uint32_t>& groups) {
  std::vector<book::SlotState> states;
  states.reserve(groups.size());
  for (const uint32_t group : groups) states.push_back({.group = group});
  return runs_of(states);
}

Result<Layout> Layout::parse(std::string_view text) try {
  const auto json = nlohmann::json::parse(text);
  if (json.at("format") != kLayoutFormat) return bad_layout("format 1");
  Layout layout{.cluster = std::stoull(json.at("cluster").get<std::string>()),
                .revision = json.at("revision")};
  if (layout.cluster == 0 || layout.revision > book::kEpochMax)
    return bad_layout("a nonzero ID in the field cluster, and a revision below 2^24");
  if (auto read = read_groups(json.at("groups"), layout); !read) return read.error();
  if (auto read = read_owners(json.at("slots"), layout); !read) return read.error();
  return layout;
} catch (const std::exception& failure) {
  return bad_layout(std::string("JSON as casbook groups writes it: ") + failure.what());
}

std::string Layout::text() const {
  nlohmann::ordered_json json{
      {"format", kLayoutFormat}, {"cluster", std::to_string(cluster)}, {"revision", revision}};
  for (const auto& [group, of] : groups)
    json["groups"].push_back({{"group", group}, {"hosts", of.hosts}, {"revision", of.revision}});
  for (const SlotRun& run : runs_of(owners))
    json["slots"].push_back({run.first, run.last, run.group});
  return json.dump();
}

std::vector<std::string> split_hosts(const std::string& hosts) {
  std::vector<std::string> parts;
  std::istringstream list(hosts);
  for (std::string part; std::getline(list, part, ',');) parts.push_back(part);
  return parts;
}

std::vector<double> share_load(const SlotWeights& weights) {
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
