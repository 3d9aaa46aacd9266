#include "groups/group_states.h"

#include <numeric>

namespace casbook::groups {

namespace {

bool has_room_figures(const sharding::SlotWeights& weights) {
  return weights.holds.size() == kSlotCount && weights.former_accounts.size() == kSlotCount &&
         weights.accounts.size() == kSlotCount && weights.payments.size() == kSlotCount;
}

// What would arrive in one group.
struct Arrivals {
  uint64_t accounts = 0, holds = 0, ids = 0;
  std::set<std::string> ledgers;
};

// IDs from before the source joined do not say their slot, so all of its IDs are divided as those
// are that do, or else as its accounts.
void add_arrivals(const sharding::SlotWeights& source, const sharding::SlotWeights& target,
                  const std::vector<uint32_t>& slots, Arrivals& arrivals) {
  const bool has_payments =
      std::ranges::any_of(source.payments, [](uint64_t count) { return count != 0; });
  const std::vector<uint64_t>& measure = has_payments ? source.payments : source.accounts;
  double moved = 0;
  for (const uint32_t slot : slots) {
    arrivals.accounts +=
        source.accounts[slot] - std::min(source.accounts[slot], target.former_accounts[slot]);
    arrivals.holds += source.holds[slot];
    moved += static_cast<double>(measure[slot]);
  }
  const double all = std::accumulate(measure.begin(), measure.end(), 0.0);
  arrivals.ids +=
      static_cast<uint64_t>(moved / std::max(all, 1.0) * static_cast<double>(source.room.used_ids));
  arrivals.ledgers.insert(source.room.ledgers.begin(), source.room.ledgers.end());
}

Arrivals count_arrivals(uint32_t group, const GroupStates& found, const Owners& planned) {
  Arrivals arrivals;
  for (const auto& [source, weights] : found.own_weights) {
    std::vector<uint32_t> slots;
    for (uint32_t slot = 0; slot < kSlotCount; ++slot)
      if (found.owners[slot] == source && planned[slot] == group) slots.push_back(slot);
    if (source != group && !slots.empty() && has_room_figures(weights))
      add_arrivals(weights, found.own_weights.at(group), slots, arrivals);
  }
  return arrivals;
}

}  // namespace

GroupStates read_group_states(CommandContext& context, bool weighs) {
  GroupStates found;
  for (const auto& [group, hosts] : context.layout.groups) {
    auto book =
        context.link.ask(context.layout.cluster, group, sharding::Describe{}, kAnswerTimeout);
    if (book && (book->cluster != context.layout.cluster || book->group != group))
      book = base::bad_argument(
          "group " + std::to_string(group) +
          ": the book at its gateways has not joined as this group. Run casbook groups add");
    const auto weights = !book    ? book.error()
                         : weighs ? context.link.ask(context.layout.cluster, group,
                                                     sharding::MeasureSlots{}, context.timeout)
                                  : sharding::SlotWeights{};
    if (!weights) {
      found.failures.emplace(group, weights.error());
      continue;
    }
    found.books.emplace(group, std::move(*book));
    found.own_weights.emplace(group, *weights);
    for (size_t slot = 0;
         slot < std::min<size_t>({kSlotCount, weights->accounts.size(), weights->payments.size()});
         ++slot)
      found.weights.accounts[slot] += weights->accounts[slot],
          found.weights.payments[slot] += weights->payments[slot];
  }
  found.owners = sharding::find_owners(found.books);
  return found;
}

std::vector<std::string> find_obstacles(uint32_t group, const GroupStates& found,
                                        const Owners& planned) {
  std::vector<std::string> obstacles;
  if (!has_room_figures(found.own_weights.at(group))) return obstacles;
  const sharding::FreeCapacity& room = found.own_weights.at(group).room;
  Arrivals needed = count_arrivals(group, found, planned);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (found.owners[slot] != group || planned[slot] == group) continue;
    needed.ledgers.insert(room.ledgers.begin(), room.ledgers.end());
    if (!room.obstacle.empty())
      obstacles.push_back("group " + std::to_string(group) +
                          " cannot give up slots: " + room.obstacle);
    break;
  }
  for (const std::string& ledger : room.transits) needed.ledgers.erase(ledger);
  const auto compare = [&](uint64_t count, uint64_t free, const std::string& what,
                           const char* option) {
    if (count <= free) return;
    obstacles.push_back("group " + std::to_string(group) + " needs room for " +
                        std::to_string(count) + " more " + what + ", but has room for " +
                        std::to_string(free) + ". Enlarge it with casbook resize " + option);
  };
  compare(needed.accounts + needed.ledgers.size(), room.free_accounts,
          "accounts, which includes a transit account for each ledger", "--accounts");
  compare(needed.holds, room.free_holds, "holds", "--holds");
  compare(needed.ids, room.free_ids, "payment IDs", "--payments");
  return obstacles;
}

}  // namespace casbook::groups
