// The desired layout of a sharded deployment, stored in etcd: its groups, their gateways and their
// slots. The books record the actual owner of each slot.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "book/accounts/slot_table.h"

namespace casbook::sharding {

using Directory = std::map<uint32_t, book::GroupHosts>;

// A range of consecutive slots with the same owner and epoch.
struct SlotRun {
  uint32_t first = 0, last = 0, group = 0, epoch = 0;
};
std::vector<SlotRun> runs_of(const std::vector<book::SlotState>& states);
std::vector<SlotRun> runs_of(const std::vector<uint32_t>& groups);

struct Layout {
  uint64_t cluster = 0;   // the deployment's random ID, chosen when the first group is added
  uint32_t revision = 0;  // grows with each change
  Directory groups;
  std::vector<uint32_t> owners = std::vector<uint32_t>(kSlotCount, 1);

  // These convert from and to JSON. Invalid text fails with bad_argument.
  static Result<Layout> parse(std::string_view text);
  std::string text() const;
};

// Splits GroupHosts::hosts at its commas.
std::vector<std::string> split_hosts(const std::string& hosts);

}  // namespace casbook::sharding
