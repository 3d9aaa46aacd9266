// What the slots of a book contain, and how much more the book can take.
#pragma once

#include <vector>

#include "api/core.h"
#include "slots/unplaced_ids.h"

namespace casbook::sharding {

// A book that does not move IDs to disk takes other groups' IDs only up to this share of its
// table, so that its own payments go on.
constexpr double kMovedIdsShareMax = 0.9;

struct FreeCapacity {
  uint64_t free_accounts = 0, free_holds = 0;
  uint64_t free_ids = 0;  // UINT64_MAX in a book that moves them to disk
  uint64_t used_ids = 0;
  std::vector<std::string> ledgers{};   // that its accounts use
  std::vector<std::string> transits{};  // the ledgers that have their transit account
  std::string obstacle{};               // why no slot can leave it
};

// Each vector has an entry for each slot.
struct SlotWeights {
  // Of the slots that the book serves: the accounts, and the payment IDs in memory.
  std::vector<uint64_t> accounts, payments;
  std::vector<uint64_t> holds{};            // their cells that a move would copy
  std::vector<uint64_t> former_accounts{};  // of the other slots, which need no room if they return
  FreeCapacity room{};
};
SlotWeights weigh_slots(const api::Core& core, const RecordSource& records);

}  // namespace casbook::sharding
