#include "protocol/mover.h"

#include <thread>

#include "base/assert.h"
#include "base/error.h"
#include "crossing/transit.h"
#include "slots/moved_leases.h"
#include "slots/slot_store.h"

namespace casbook::sharding {

using book::MovePhase;
using book::SlotState;

namespace {

constexpr std::chrono::milliseconds kMoverTimeout{2000};
constexpr size_t kContentBytesPerMessage = 40 << 10;
// Copying repeats before the fence until a pass has at most kFewChanges, up to kCopiesMax times.
constexpr size_t kFewChanges = 200, kCopiesMax = 8;

// Splits the contents into one or more messages, preserving their order.
std::vector<SlotContents> split_contents(const SlotContents& contents) {
  std::vector<SlotContents> pages(1);
  size_t bytes = 0;
  const auto add = [&](auto SlotContents::* items, size_t item_bytes_max) {
    for (const auto& item : contents.*items) {
      if ((bytes += item_bytes_max) > kContentBytesPerMessage)
        pages.emplace_back(), bytes = item_bytes_max;
      (pages.back().*items).push_back(item);
    }
  };
  add(&SlotContents::accounts, 230), add(&SlotContents::holds, 380), add(&SlotContents::ids, 72),
      add(&SlotContents::leases, 170);
  add(&SlotContents::refunds, 96);
  pages.back().date_floor_ms = contents.date_floor_ms;
  return pages;
}

SlotSet set_of(const std::vector<uint32_t>& slots) {
  SlotSet set;
  for (const uint32_t slot : slots) set.set(slot);
  return set;
}

void unmark(SlotState& state, const book::Move&) { state.is_moving = false; }
void give(SlotState& state, const book::Move& move) {
  state.group = move.peer, state.epoch = move.epoch;
}

Result<bool> as_progress(const Result<void>& done) {
  return done ? Result<bool>(true) : done.error();
}

}  // namespace

Result<bool> Mover::advance(const Layout* wanted) {
  completed_move_.reset();
  has_fetched_ = false;
  const book::SlotHead head = session_.slots().head();
  if (auto admitted = book::check_admitted(session_.core().store); !admitted)
    return admitted.error();
  if (!head.is_placed()) return head.is_member() ? as_progress(join()) : false;
  move_ = head.move;
  switch (move_.phase) {
    case MovePhase::none:
      if (head.awaits_ids) {
        has_fetched_ = true;
        return as_progress(left_ids_.advance());
      }
      return wanted && wanted->cluster == head.cluster ? move_next(*wanted) : false;
    case MovePhase::copying:
    case MovePhase::fenced:
      return as_progress(enter(MovePhase::withdrawn));
    case MovePhase::withdrawn:
      if (auto told = tell(MoveStep::Kind::withdraw); !told) return told.error();
      return as_progress(enter(MovePhase::none, unmark));
    case MovePhase::given:
      return as_progress(hand_over());
    case MovePhase::clearing:
      return as_progress(clear());
    case MovePhase::receiving:
      break;
  }
  return false;
}

Result<void> Mover::join() {
  if (auto named = name_accounts(session_.writer(), session_.core().tables); !named) return named;
  return session_.edit([](book::SlotEdit& edit) {
    return std::exchange(edit.head().membership, book::Membership::placed) !=
           book::Membership::placed;
  });
}

// A slot leaves only under a later revision of the layout than the one under which it arrived.
bool Mover::is_leaving(const Layout& wanted, uint32_t slot, uint32_t group) const {
  if (wanted.owners[slot] == group) return false;
  const SlotState state = session_.slots().state(slot);
  return state.group == group && state.epoch < wanted.revision;
}

uint32_t Mover::count_leaving(const Layout& wanted) const {
  const uint32_t group = session_.slots().head().group;
  uint32_t count = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) count += is_leaving(wanted, slot, group);
  return count;
}

// Returns the leaving slots that no lease holds back, so that the others are not fenced in vain.
// Fails with lease_held if only such others remain.
Result<SlotSet> Mover::find_movable(const Layout& wanted, uint32_t group) {
  SlotSet slots;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) slots[slot] = is_leaving(wanted, slot, group);
  if (slots.none()) return slots;
  const auto unmovable = sweep_unmovable_leases(session_, slots);
  if (!unmovable) return unmovable.error();
  for (const auto& [slot, refusal] : *unmovable) slots.reset(slot);
  if (slots.none()) return unmovable->begin()->second;
  return slots;
}

std::vector<uint32_t> Mover::choose_slots(const Layout& wanted, const book::SlotHead& head,
                                          const SlotSet& movable) const {
  std::vector<uint32_t> slots;
  for (uint32_t i = 0; i < kSlotCount && slots.size() < slots_per_move_; ++i) {
    const uint32_t slot = (next_slot_ + i) % kSlotCount, target = wanted.owners[slot];
    if (!slots.empty() && target != wanted.owners[slots[0]]) continue;
    if (movable[slot] && is_leaving(wanted, slot, head.group)) slots.push_back(slot);
  }
  return slots;
}

Result<void> Mover::compare_terms(const book::SlotHead& head, uint32_t target) {
  const auto theirs = link_.ask(session_.core(), target, Describe{}, kMoverTimeout);
  if (!theirs) return theirs.error();
  GroupSettings own = read_group_settings(session_.core());
  own.scales = read_scales(session_.core());
  return check_same_settings(head.group, own, target, theirs->terms);
}

Result<bool> Mover::move_next(const Layout& wanted) {
  CASBOOK_ASSERT(wanted.owners.size() == kSlotCount);
  const book::SlotHead before = session_.slots().head();
  const auto movable = find_movable(wanted, before.group);
  if (!movable) return movable.error();
  std::vector<uint32_t> slots = choose_slots(wanted, before, *movable);
  if (slots.empty()) return false;
  const uint32_t target = wanted.owners[slots[0]];
  if (auto same = compare_terms(before, target); !same) {
    next_slot_ = slots.back() + 1;
    return same.error();
  }
  const auto begun = session_.edit([&](book::SlotEdit& edit) {
    book::SlotHead& head = edit.head();
    slots = choose_slots(wanted, head, *movable);
    if (head.move.phase != MovePhase::none || (!slots.empty() && wanted.owners[slots[0]] != target))
      slots.clear();
    if (slots.empty()) return false;
    for (const uint32_t slot : slots)
      edit.put(slot, {head.group, session_.slots().state(slot).epoch, true});
    head.move = move_ = {MovePhase::copying, target, wanted.revision, head.changes + 1};
    return true;
  });
  if (!begun || slots.empty()) return begun ? Result<bool>(false) : begun.error();
  next_slot_ = slots.back() + 1, pages_ = 0;
  if (auto given = copy_and_give(slots); !given) {
    slots_per_move_ = std::max(slots_per_move_ / 2, 1u);
    (void)enter(MovePhase::withdrawn);  // if this fails, the next advance() withdraws it
    return given.error();
  }
  slots_per_move_ = std::min(2 * slots_per_move_, kSlotsPerMoveMax);
  if (auto handed = hand_over(); !handed) return handed.error();
  completed_move_ = {
      move_.peer, static_cast<uint32_t>(slots.size()),
      std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - fenced_at_)};
  return true;
}

Result<void> Mover::copy_and_give(const std::vector<uint32_t>& slots) {
  CASBOOK_ASSERT(move_.phase == MovePhase::copying);
  CASBOOK_ASSERT(!slots.empty() && slots.size() <= kSlotsPerMoveMax);
  SlotLoader loader(session_.writer(), session_.core().tables, set_of(slots), records_);
  for (size_t copy = 0; copy < kCopiesMax; ++copy) {
    SlotContents contents;
    if (auto loaded = loader.load(contents); !loaded) return loaded.error();
    if (copy == 0)
      if (auto told = tell(MoveStep::Kind::receive, slots); !told) return told;
    if (auto sent = send_contents(contents); !sent) return sent;
    if (copy > 0 && contents.count_items() <= kFewChanges) break;
  }
  fenced_at_ = Clock::now();
  if (auto fenced = enter(MovePhase::fenced); !fenced) return fenced;
  if (auto copied = copy_behind_fence(loader, set_of(slots)); !copied) return copied;
  return enter(MovePhase::given, give);  // LINEARIZATION POINT of the move
}

// Only crossings that were open at the fence can still change these slots. If one ends during the
// first load, the second load sees it.
Result<void> Mover::copy_behind_fence(SlotLoader& loader, const SlotSet& slots) {
  CASBOOK_ASSERT(move_.phase == MovePhase::fenced);
  SlotContents first;
  if (auto loaded = loader.load(first); !loaded) return loaded.error();
  for (;; std::this_thread::sleep_for(std::chrono::microseconds(200))) {
    SlotContents later;
    const auto is_whole = loader.load(later);
    if (!is_whole) return is_whole.error();
    SlotContents contents = std::exchange(first, {});
    contents.append(later);
    if (*is_whole) {
      auto leases = load_leases(session_, slots);
      if (!leases) return leases.error();
      contents.leases = std::move(*leases);
    }
    auto sent = *is_whole || contents.count_items() != 0 ? send_contents(contents) : Result<void>();
    if (*is_whole || !sent) return sent;
    if (remaining_timeout().count() == 0)
      return base::error_of(
          Code::wait_timeout,
          "a payment from the moving slots is still waiting for its payee's group");
  }
}

// Opens the transit accounts before the move is decided, since clearing the slots will need them.
Result<void> Mover::open_transits(const SlotContents& contents) {
  const api::Core& core = session_.core();
  std::set<std::string> ledgers;
  for (const MovedAccount& account : contents.accounts)
    if (account.available != 0 || account.held != 0) ledgers.insert(account.ledger);
  for (const std::string& name : ledgers) {
    const auto ledger = core.accounts.find_ledger(name);
    if (!ledger) return ledger.error();
    if (auto opened = open_transit(session_.writer(), core.tables, ledger->index); !opened)
      return opened.error();
  }
  return {};
}

Result<void> Mover::send_contents(const SlotContents& contents) {
  if (auto opened = open_transits(contents); !opened) return opened;
  for (SlotContents& page : split_contents(contents))
    if (auto told = tell(MoveStep::Kind::write, {}, std::move(page)); !told) return told;
  return {};
}

Result<void> Mover::tell(MoveStep::Kind kind, std::vector<uint32_t> slots, SlotContents contents) {
  auto synced = session_.sync(remaining_timeout());
  if (remaining_timeout().count() == 0)
    return base::error_of(Code::wait_timeout,
                          "the final copy of the slots took longer than move_pause");
  if (!synced) return synced;
  const book::SlotHead head = session_.slots().head();
  MoveStep step{kind, head.group,         move_.epoch, move_.attempt, std::move(slots),
                0,    std::move(contents)};
  step.terms = read_group_settings(session_.core());
  if (kind == MoveStep::Kind::write) step.page = ++pages_;
  const auto told = link_.ask(session_.core(), move_.peer, std::move(step), remaining_timeout());
  return told ? Result<void>() : told.error();
}

Result<void> Mover::hand_over() {
  CASBOOK_ASSERT(move_.phase == MovePhase::given);
  if (auto told = tell(MoveStep::Kind::adopt, list_moving()); !told) return told;
  return enter(MovePhase::clearing);
}

Result<void> Mover::clear() {
  CASBOOK_ASSERT(move_.phase == MovePhase::clearing);
  const SlotSet slots = set_of(list_moving());
  SlotStore store(session_.writer(), session_.core().tables, move_);
  if (auto emptied = store.empty(slots); !emptied) return emptied;
  const std::vector<uint32_t> moving = list_moving();
  const bool was_withdrawn =
      !moving.empty() && session_.slots().state(moving[0]).epoch < move_.epoch;
  if (was_withdrawn)
    if (auto discarded = store.discard_copy(slots); !discarded) return discarded;
  if (auto released = release_leases(session_, move_, slots); !released) return released;
  return enter(MovePhase::none, unmark);
}

Result<void> Mover::enter(MovePhase phase, void (*change)(SlotState&, const book::Move&)) {
  // Slots are given away only behind the fence, and are never taken back after that.
  CASBOOK_ASSERT(phase != MovePhase::given || move_.phase == MovePhase::fenced);
  CASBOOK_ASSERT(phase != MovePhase::withdrawn || move_.phase == MovePhase::copying ||
                 move_.phase == MovePhase::fenced);
  auto entered = session_.edit([&](book::SlotEdit& edit) -> Result<bool> {
    if (edit.head().move != move_)
      return base::error_of(Code::undone, "another process has ended the slot move");
    edit.head().move.phase = phase;
    for (const uint32_t slot : change ? list_moving() : std::vector<uint32_t>()) {
      SlotState state = session_.slots().state(slot);
      change(state, move_);
      edit.put(slot, state);
    }
    return true;
  });
  if (entered) move_.phase = phase;
  return entered;
}

std::vector<uint32_t> Mover::list_moving() const {
  std::vector<uint32_t> slots;
  for (uint32_t slot = 0; slot < kSlotCount && slots.size() < kSlotsPerMoveMax; ++slot)
    if (session_.slots().state(slot).is_moving) slots.push_back(slot);
  return slots;
}

std::chrono::milliseconds Mover::remaining_timeout() const {
  if (move_.phase != MovePhase::fenced) return kMoverTimeout;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(fenced_at_ + fence_max_ - Clock::now());
  return std::max(left, std::chrono::milliseconds(0));
}

}  // namespace casbook::sharding
