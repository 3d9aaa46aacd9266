// Moves this book's slots to the groups that the layout assigns them to, and completes any move
// that the book has recorded. ../PROTOCOL.md describes the phases.
//
// A mover withdraws a copy that another mover began, rather than continue it. Concurrent movers are
// therefore safe, but may undo each other's work.
#pragma once

#include "protocol/left_ids.h"
#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

constexpr uint32_t kSlotsPerMoveMax = 256;

class Mover {
 public:
  // A move is withdrawn unless it is decided within `fence_max` after its slots stop accepting
  // payments. Without `records`, the mover can read only the records in the ring.
  Mover(PinnedSession& session, Link& link, std::chrono::milliseconds fence_max,
        const RecordSource& records = {})
      : session_(session),
        link_(link),
        fence_max_(fence_max),
        records_(records ? records : records_in_ring(session.core().store)) {}

  // Takes the next step, which may start a new move if `wanted` is given. Returns false if there
  // was nothing to do. After an error, the next call continues from the recorded phase.
  Result<bool> advance(const Layout* wanted);

  // Returns how many slots this book still has to give away.
  uint32_t count_leaving(const Layout& wanted) const;

  // Describes the move that the last advance() completed.
  struct CompletedMove {
    uint32_t group = 0, slots = 0;
    std::chrono::microseconds pause{};  // from the fence until the target served them
  };
  const std::optional<CompletedMove>& completed_move() const { return completed_move_; }
  // Returns whether the last advance() completed a move, or a step of fetching IDs.
  bool has_gained() const { return completed_move_ || has_fetched_; }

 private:
  using Clock = std::chrono::steady_clock;

  bool is_leaving(const Layout& wanted, uint32_t slot, uint32_t group) const;
  Result<SlotSet> find_movable(const Layout& wanted, uint32_t group);
  std::vector<uint32_t> choose_slots(const Layout& wanted, const book::SlotHead& head,
                                     const SlotSet& movable) const;
  Result<void> compare_terms(const book::SlotHead& head, uint32_t target);
  Result<bool> move_next(const Layout& wanted);
  Result<void> copy_and_give(const std::vector<uint32_t>& slots);
  Result<void> copy_behind_fence(SlotLoader& loader, const SlotSet& slots);
  Result<void> open_transits(const SlotContents& contents);
  Result<void> send_contents(const SlotContents& contents);
  Result<void> tell(MoveStep::Kind kind, std::vector<uint32_t> slots = {},
                    SlotContents contents = {});
  Result<void> hand_over();
  Result<void> clear();
  Result<void> join();
  // Commits the move's transition to `phase`, and applies `change` to each of its slots.
  Result<void> enter(book::MovePhase phase,
                     void (*change)(book::SlotState&, const book::Move&) = nullptr);
  std::vector<uint32_t> list_moving() const;
  std::chrono::milliseconds remaining_timeout() const;

  PinnedSession& session_;
  Link& link_;
  const std::chrono::milliseconds fence_max_;
  const RecordSource records_;
  book::Move move_;     // as recorded in the book
  uint32_t pages_ = 0;  // pages sent in this move
  Clock::time_point fenced_at_;
  uint32_t next_slot_ = 0;                      // rotates, so that blocked slots delay no others
  uint32_t slots_per_move_ = kSlotsPerMoveMax;  // fewer after a failure
  std::optional<CompletedMove> completed_move_;
  LeftIdFetch left_ids_{session_, link_};
  bool has_fetched_ = false;
};

// The target's side of a slot move. Each step may arrive twice, or after its move has ended.

// Fails with slot_moving if this book is in another move, undone if the step's move has ended,
// not_admitted if the source with that `admission` was replaced, or an error of SlotStore::write().
Result<void> take_move_step(PinnedSession& session, const MoveStep& step, uint32_t admission);

}  // namespace casbook::sharding
