#include "slots/moved_leases.h"

#include "base/error.h"
#include "base/quote.h"
#include "lease/listing.h"
#include "lease/step.h"

namespace casbook::sharding {

namespace {

std::vector<LeaseInfo> list_holders(const api::Core& core, const book::SlotSet& slots) {
  std::vector<LeaseInfo> holders = lease::Listing(core.store, core.lives).all();
  std::erase_if(holders, [&](const LeaseInfo& holder) { return !slots[slot_of(holder.name)]; });
  return holders;
}

// The gateway grants these only until its book joins. They have their owner as their value.
bool is_gateway_share(const LeaseInfo& holder) {
  return holder.shared && holder.detached && !holder.value.empty() && holder.remaining.count() > 0;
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

Result<std::vector<book::MovedLease>> load_leases(PinnedSession& session,
                                                  const book::SlotSet& slots) {
  std::vector<book::MovedLease> leases;
  for (const LeaseInfo& holder : list_holders(session.core(), slots)) {
    const std::string& name = holder.name;
    if (is_gateway_share(holder))
      return base::error_of(Code::lease_held, "the shared lock " + base::quoted(name) +
                                                  " cannot move. Wait until it is released");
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
                          const std::vector<book::MovedLease>& leases) {
  for (const book::MovedLease& moved : leases) {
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

Result<void> release_leases(PinnedSession& session, const book::Move& move,
                            const book::SlotSet& slots) {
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
