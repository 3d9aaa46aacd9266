// The desired layout of a sharded deployment, stored in etcd: its groups, their gateways and their
// slots. The books record the actual owner of each slot.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "book/accounts/slot_table.h"
#include "slots/slot_weights.h"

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

// Computes a balanced assignment of slots that needs few moves.

// Returns each slot's fraction of the total load. Accounts and payments have equal weight, and a
// tenth is spread evenly to allow for future accounts.
std::vector<double> share_load(const SlotWeights& weights);

// Returns new owners that give each of `groups` about the same load, and other groups none. Nothing
// moves if each is within 5% of its share. Precondition: `groups` is not empty.
std::vector<uint32_t> balance_slots(std::vector<uint32_t> owners, const std::vector<double>& loads,
                                    const std::set<uint32_t>& groups);

}  // namespace casbook::sharding
