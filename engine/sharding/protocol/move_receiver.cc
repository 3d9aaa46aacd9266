// The target's side of a slot move.

#include "base/error.h"
#include "protocol/mover.h"
#include "slots/moved_leases.h"
#include "slots/slot_store.h"

namespace casbook::sharding {

namespace {

book::Move as_received(const MoveStep& step) {
  return {book::MovePhase::receiving, step.source, step.epoch, step.attempt, step.page};
}

bool is_receiving(book::Move move, const MoveStep& step) {
  move.page = step.page;
  return move == as_received(step);
}

Error move_is_over() { return base::error_of(Code::undone, "the slot move has already ended"); }

Result<bool> plan_receive(const book::SlotTable& table, book::SlotEdit& edit,
                          const MoveStep& step) {
  book::SlotHead& head = edit.head();
  if (is_receiving(head.move, step)) return false;
  if (step.attempt <= table.group_word(step.source, book::kLastAttempt)) return move_is_over();
  if (head.move.phase != book::MovePhase::none || head.awaits_ids)
    return base::error_of(Code::slot_moving, "the target group is busy with another slot move");
  for (const uint32_t slot : step.slots) {
    const book::SlotState state = table.state(slot);
    if (state.group == head.group || state.epoch >= step.epoch)
      return base::error_of(
          Code::damaged,
          "the target group already owns slot " + std::to_string(slot) +
              ", or knows of a later owner. Check whether a group was restored from a backup");
    edit.put(slot, {state.group, state.epoch, true});
  }
  head.move = as_received(step);
  edit.put_group_word(step.source, book::kLastAttempt, step.attempt);
  return true;
}

Result<bool> plan_adopt(const book::SlotTable& table, book::SlotEdit& edit, const MoveStep& step) {
  book::SlotHead& head = edit.head();
  if (!is_receiving(head.move, step)) {
    // This is a duplicate, since the source cannot withdraw a move after giving the slots away.
    if (step.attempt <= table.group_word(step.source, book::kLastAttempt)) return false;
    return base::error_of(Code::damaged,
                          "the target group has lost the slots that it received. Check whether it "
                          "was restored from a backup");
  }
  for (const uint32_t slot : step.slots) edit.put(slot, {head.group, step.epoch, false});
  head.move.phase = book::MovePhase::none;
  return true;
}

// Records the withdrawal even if the move has not begun here, since its first step may be delayed.
Result<bool> plan_withdraw(const book::SlotTable& table, book::SlotEdit& edit,
                           const MoveStep& step) {
  if (is_receiving(edit.head().move, step)) {
    edit.head().move.phase = book::MovePhase::clearing;
    return true;
  }
  if (step.attempt <= table.group_word(step.source, book::kLastAttempt)) return false;
  edit.put_group_word(step.source, book::kLastAttempt, step.attempt);
  return true;
}

Result<void> write(PinnedSession& session, const MoveStep& step) {
  const book::Move move = as_received(step);
  // From here on no commit of an earlier page succeeds.
  auto begun = session.edit([&](book::SlotEdit& edit) -> Result<bool> {
    book::SlotHead& head = edit.head();
    if (!is_receiving(head.move, step) || head.move.page > step.page) return move_is_over();
    head.date_floor_ms = std::max(head.date_floor_ms, step.contents.date_floor_ms);
    return std::exchange(head.move, move) != move;
  });
  if (!begun) return begun;
  SlotStore store(session.writer(), session.core().tables, move);
  if (auto done = store.write(step.contents); !done) return done;
  return write_leases(session, move, step.contents.leases);
}

}  // namespace

Result<void> take_move_step(PinnedSession& session, const MoveStep& step, uint32_t admission) {
  const auto is_slot = [](uint32_t slot) { return slot < kSlotCount; };
  const auto is_hold = [](const MovedHold& hold) {
    return hold.state >= HoldState::open && hold.state <= HoldState::expired && hold.amount >= 0;
  };
  if (step.source == 0 || step.source > kGroupsMax || step.epoch > book::kEpochMax ||
      step.page >> 24 != 0 || step.slots.size() > kSlotsPerMoveMax ||
      !std::ranges::all_of(step.slots, is_slot) ||
      !std::ranges::all_of(step.contents.ids, &MovedId::is_sound) ||
      !std::ranges::all_of(step.contents.holds, is_hold) ||
      !std::ranges::all_of(step.contents.refunds, is_slot, &MovedSums::slot))
    return base::bad_argument("malformed step of a slot move");
  if (step.kind == MoveStep::Kind::receive) {
    const uint32_t own = session.slots().head().group;
    auto same =
        check_same_settings(step.source, step.terms, own, read_group_settings(session.core()));
    if (!same) return same;
  }
  const auto edit_by = [&](auto plan) {
    return session.edit([&](book::SlotEdit& edit) -> Result<bool> {
      if (auto current = session.slots().check_current({step.source, admission}); !current)
        return current.error();
      return plan(session.slots(), edit, step);
    });
  };
  switch (step.kind) {
    case MoveStep::Kind::receive:
      return edit_by(plan_receive);
    case MoveStep::Kind::write:
      if (auto current = session.slots().check_current({step.source, admission}); !current)
        return current;
      return write(session, step);
    case MoveStep::Kind::adopt:
      return edit_by(plan_adopt);
    case MoveStep::Kind::withdraw:
      return edit_by(plan_withdraw);
  }
  return base::bad_argument("malformed step of a slot move");
}

}  // namespace casbook::sharding
