// The layout of a cluster: its groups, their gateways, and which shall have which slot. It is a
// wish, kept in etcd; who has a slot stands in the books.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "book/accounts/slot_table.h"

namespace casbook::sharding {

using Directory = std::map<uint32_t, book::GroupHosts>;

// Slots that follow one another and have one state.
struct SlotRun {
  uint32_t first = 0, last = 0, group = 0, epoch = 0;
};
std::vector<SlotRun> runs_of(const std::vector<book::SlotState>& states);
std::vector<SlotRun> runs_of(const std::vector<uint32_t>& groups);

struct Layout {
  uint64_t cluster = 0;   // drawn when the first group is added
  uint32_t revision = 0;  // grows with each change
  Directory groups;
  std::vector<uint32_t> owners = std::vector<uint32_t>(kSlotCount, 1);

  // As JSON. bad_argument says what is wrong with the text.
  static Result<Layout> parse(std::string_view text);
  std::string text() const;
};

// Returns the parts of GroupHosts::hosts.
std::vector<std::string> split_hosts(const std::string& hosts);

}  // namespace casbook::sharding
