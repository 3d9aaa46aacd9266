// Gives slots of this book to the groups that shall have them, and brings to its end whatever move
// the book says that it is in. ../PROTOCOL.md has the phases.
//
// It never goes on with a copy that another has begun: that move goes back. So two at a time are
// safe, but may undo each other's work.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

constexpr uint32_t kSlotsPerMoveMax = 256;

class Mover {
 public:
  // A move goes back if it is not decided `fence_max` after its slots stopped taking payments.
  // Without `records` it has only the ring's records.
  Mover(PinnedSession& session, Link& link, std::chrono::milliseconds fence_max,
        const book::RecordSource& records = {})
      : session_(session),
        link_(link),
        fence_max_(fence_max),
        records_(records ? records : book::records_in_ring(session.core().store)) {}

  // Does the next thing that is due; with `wanted` that may be a new move. Returns false where
  // nothing was due. After an error the book is in a phase from which the next call goes on.
  Result<bool> advance(const Layout* wanted);

  // Returns how many slots this book still has to give away.
  uint32_t count_leaving(const Layout& wanted) const;

  // Of the move that the last call has decided.
  struct CompletedMove {
    uint32_t group = 0, slots = 0;
    std::chrono::microseconds pause{};  // from the fence until the target served them
  };
  const std::optional<CompletedMove>& completed_move() const { return completed_move_; }

 private:
  using Clock = std::chrono::steady_clock;

  bool is_leaving(const Layout& wanted, uint32_t slot, uint32_t group) const;
  std::vector<uint32_t> choose_slots(const Layout& wanted, const book::SlotHead& head) const;
  Result<void> compare_terms(const book::SlotHead& head, uint32_t target);
  Result<bool> move_next(const Layout& wanted);
  Result<void> copy_and_give(const std::vector<uint32_t>& slots);
  Result<void> copy_behind_fence(book::SlotLoader& loader, const book::SlotSet& slots);
  Result<void> open_transits(const book::SlotContents& contents);
  Result<void> send_contents(const book::SlotContents& contents);
  Result<void> tell(MoveStep::Kind kind, std::vector<uint32_t> slots = {},
                    book::SlotContents contents = {});
  Result<void> hand_over();
  Result<void> clear();
  Result<void> join();
  // Goes from move_ to that phase, and lets `change` have each of the move's slots.
  Result<void> enter(book::MovePhase phase,
                     void (*change)(book::SlotState&, const book::Move&) = nullptr);
  std::vector<uint32_t> list_moving() const;
  std::chrono::milliseconds remaining_timeout() const;

  PinnedSession& session_;
  Link& link_;
  const std::chrono::milliseconds fence_max_;
  const book::RecordSource records_;
  bool is_target_current_ = false;  // It does not run release 0.2.
  book::Move move_;                 // as the book has it
  uint32_t pages_ = 0;              // sent in it
  Clock::time_point fenced_at_;
  uint32_t next_slot_ = 0;                      // slots that cannot move now hold up no others
  uint32_t slots_per_move_ = kSlotsPerMoveMax;  // fewer after a failure
  std::optional<CompletedMove> completed_move_;
};

}  // namespace casbook::sharding
