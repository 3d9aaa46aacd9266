#include "slots/moved_leases.h"

#include "base/error.h"
#include "base/quote.h"
#include "lease/listing.h"
#include "lease/step.h"

namespace casbook::sharding {

namespace {

std::vector<LeaseInfo> list_holders(const api::Core& core, const SlotSet& slots) {
  std::vector<LeaseInfo> holders = lease::Listing(core.store, core.lives).all();
  std::erase_if(holders, [&](const LeaseInfo& holder) { return !slots[slot_of(holder.name)]; });
  return holders;
}

// Returns whether the lease is still held. Reading a shared lease evicts its lapsed shares.
Result<bool> evict_unless_held(PinnedSession& session, std::string_view name) {
  return lease::retry_conflicts([&]() -> Result<bool> {
    lease::Step step(session.leases(), session.writer());
    const auto view = step.read(name);
    if (view && !view->held) step.release(name);
    if (auto done = step.finish(); !done) return done.error();
    CASBOOK_ASSERT(view);
    return view->held;
  });
}

Error refuse_move_of(const lease::Slot& cell) {
  const std::string kind = cell.is_shared() ? "the shared lock " : "the lease ";
  return base::error_of(Code::lease_held, kind + base::quoted(cell.name()) +
                                              " is held, so its slot cannot move. Wait until it is "
                                              "released, or run casbook lease revoke");
}

int64_t read_grace_ms(PinnedSession& session, const std::string& name) {
  const lease::Table& table = session.leases().table();
  lease::Slot slot;
  if (!table.find(table.key_of(name), &session.writer().executor(), slot) || !slot.is_revoking())
    return -1;
  const int64_t left_ns = std::max<int64_t>(slot.latest_deadline() - base::boot_clock_ns(), 0);
  return (left_ns + base::kNsPerMs - 1) / base::kNsPerMs;
}

// Runs work(step, view) on a lease in a slot that is not served here, unless `move` has ended.
template <class Work>
Result<Position> change_moved_lease(PinnedSession& session, const book::Move& move,
                                    const std::string& name, Work work) {
  return lease::retry_conflicts([&]() -> Result<Position> {
    book::SlotHead head;
    const book::SlotState state = session.slots().state(slot_of(name), head);
    if (head.move != move || !state.is_moving || state.group == head.group) return Code::undone;
    lease::Step step(session.leases(), session.writer());
    step.demand(
        {[](std::string_view) { return Result<void>(); }, session.slots().unit(0), head.version});
    const auto view = step.read(name);
    return step.finish(view ? work(step, *view) : view.error());
  });
}

}  // namespace

Result<std::map<uint32_t, Error>> sweep_unmovable_leases(PinnedSession& session,
                                                         const SlotSet& slots) {
  const lease::Table& table = session.leases().table();
  std::map<uint32_t, Error> refusals;
  lease::Slot cell;
  for (uint64_t index = 0; index < table.count(); ++index) {
    cell.read(session.core().store, &session.writer().executor(), table.at(index));
    // Seat 0 stays taken while a downgrade moves the holder to a cell that the scan has passed.
    if (cell.is_free() || cell.seat() != 0 || !slots[slot_of(cell.name())]) continue;
    if (!cell.is_shared() && (cell[lease::kTraits] & lease::kByStepBit) != 0) continue;
    const auto is_held = evict_unless_held(session, cell.name());
    if (!is_held) return is_held.error();
    if (*is_held) refusals.emplace(slot_of(cell.name()), refuse_move_of(cell));
  }
  return refusals;
}

Result<std::vector<MovedLease>> load_leases(PinnedSession& session, const SlotSet& slots) {
  const auto unmovable = sweep_unmovable_leases(session, slots);
  if (!unmovable) return unmovable.error();
  if (!unmovable->empty()) return unmovable->begin()->second;
  std::vector<MovedLease> leases;
  for (const LeaseInfo& holder : list_holders(session.core(), slots)) {
    const std::string& name = holder.name;
    if (holder.shared) continue;
    Result<LeaseView> view = Code::lease_superseded;
    // Progress: another round follows a commit on a lease.
    while (!view && view.error().code == Code::lease_superseded)
      view = lease::Step(session.leases(), session.writer()).read(name);
    if (!view || !view->held || view->native) continue;
    const auto left = view->remaining == kNoEndRemaining
                          ? kNoEnd
                          : std::chrono::ceil<std::chrono::milliseconds>(view->remaining);
    leases.push_back({name, view->value, std::max<int64_t>(left.count(), 1),
                      read_grace_ms(session, name), view->user_tag});
  }
  return leases;
}

Result<void> write_leases(PinnedSession& session, const book::Move& move,
                          const std::vector<MovedLease>& leases) {
  for (const MovedLease& moved : leases) {
    const auto grant = [&](LeaseStep& step, const LeaseView& view) -> Result<void> {
      if (view.held && view.native)
        return base::error_of(
            Code::lease_held,
            "the lock " + base::quoted(moved.name) +
                " cannot move, because a process in the target group holds a lease of that name");
      step.set_user_tag(moved.user_tag);
      step.grant(moved.name, moved.value, std::chrono::milliseconds(moved.remaining_ms));
      return {};
    };
    const auto token = change_moved_lease(session, move, moved.name, grant);
    if (!token) return token.error();
    if (moved.grace_ms < 0) continue;
    const RevokeOptions revocation{.grace = std::chrono::milliseconds(moved.grace_ms),
                                   .token = *token};
    const auto asked = session.leases().request_release(session.writer(), moved.name, revocation);
    if (!asked) return asked.error();
  }
  return {};
}

Result<void> release_leases(PinnedSession& session, const book::Move& move, const SlotSet& slots) {
  for (const LeaseInfo& holder : list_holders(session.core(), slots)) {
    if (holder.shared) continue;
    const std::string& name = holder.name;
    const auto release = [&](LeaseStep& step, const LeaseView& view) {
      if (!view.native) step.release(name);
      return Result<void>();
    };
    if (auto done = change_moved_lease(session, move, name, release); !done) return done.error();
  }
  return {};
}

}  // namespace casbook::sharding
