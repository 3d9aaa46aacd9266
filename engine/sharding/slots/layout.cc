#include "slots/layout.h"

#include <sstream>

#include <nlohmann/json.hpp>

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

}  // namespace casbook::sharding
