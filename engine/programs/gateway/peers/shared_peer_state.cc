#include "gateway/peers/shared_peer_state.h"

#include <bit>

#include "base/clock.h"

namespace casbook::gateway {

Error group_unavailable(uint32_t group) {
  return base::error_of(Code::group_unavailable, "group " + std::to_string(group));
}

void SharedPeerState::set_down(uint32_t group, bool is_down) {
  CASBOOK_ASSERT(group <= kGroupsMax);
  const uint64_t bit = uint64_t{1} << group;
  const std::lock_guard lock(mutex_);
  const uint64_t before = down_groups_.load_relaxed();
  down_groups_.store_relaxed(is_down ? before | bit : before & ~bit);
}

// Together the destinations get half of the table, and each can have at least one payment.
Result<void> SharedPeerState::admit_crossing(uint32_t group, uint64_t holds_max) {
  CASBOOK_ASSERT(group <= kGroupsMax);
  if (is_down(group)) return group_unavailable(group);
  const std::lock_guard lock(mutex_);
  const Destination& destination = state_.destinations[group];
  const uint64_t share = holds_max / 2 / std::max(state_.other_groups, 1u);
  if (destination.backlog.cells + destination.begun_cells <= share) return {};
  return base::error_of(
      Code::book_full,
      "the unfinished payments to group " + std::to_string(group) +
          " have taken their share of the table of holds. Run casbook groups show");
}

void SharedPeerState::note_crossing(uint32_t group, uint32_t cells) {
  with([&](State& state) { state.destinations.at(group).begun_cells += cells; });
  wake(group);
}

SharedPeerState::Figures SharedPeerState::read_figures() {
  const std::lock_guard lock(mutex_);
  Figures figures{.unavailable = std::popcount(down_groups_.load_relaxed()),
                  .slots_to_move = state_.slots_to_move,
                  .is_move_failing = !state_.move_trouble.empty()};
  const int64_t now_ms = base::wall_clock_ms();
  for (const Destination& destination : state_.destinations) {
    if (destination.backlog.crossings == 0) continue;
    figures.crossings += destination.backlog.crossings;
    figures.oldest_crossing_seconds =
        std::max(figures.oldest_crossing_seconds, (now_ms - destination.backlog.oldest_ms) / 1000);
  }
  return figures;
}

}  // namespace casbook::gateway
