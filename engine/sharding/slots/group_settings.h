// The settings of a group that decide what its answers promise. All groups of a sharded
// deployment need the same settings, because accounts and payment ids move between them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "slots/pinned_session.h"

namespace casbook::sharding {

struct GroupSettings {
  Level best_level = Level::memory;
  bool is_replicated = false;
  std::map<std::string, uint32_t> scales{};  // by ledger; empty if they were not asked for
};

// Returns the book's settings without its ledgers.
GroupSettings read_group_settings(const api::Core& core);
std::map<std::string, uint32_t> read_scales(const api::Core& core);

// Returns one sentence for each difference that could lose money or strand an account.
std::vector<std::string> list_mismatches(uint32_t group, const GroupSettings& terms,
                                         uint32_t other_group, const GroupSettings& other);
// Fails with bad_argument, naming each mismatch.
Result<void> check_same_settings(uint32_t group, const GroupSettings& terms, uint32_t other_group,
                                 const GroupSettings& other);

// Opens the ledgers that another group has, so that a later attempt to open one of them with
// another scale fails. Leaves half of the ledger table to the book's own users, and asks for a
// larger table if that is not enough. Returns whether this book now has them all.
Result<bool> learn_ledgers(PinnedSession& session, const GroupSettings& other);

}  // namespace casbook::sharding
