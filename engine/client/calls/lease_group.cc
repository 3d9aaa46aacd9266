#include "client/calls/lease_group.h"

#include <algorithm>
#include <list>

#include "base/assert.h"

namespace casbook::client {

namespace {

// A loss counts for more than the releases that follow it, and a revocation for more than a doubt.
int rank_lease_state(LeaseState state) {
  if (has_ended(state)) return state == LeaseState::released ? 3 : 4;
  if (state == LeaseState::revoking) return 2;
  return state == LeaseState::in_doubt ? 1 : 0;
}

class LeaseGroup final : public Holding {
 public:
  explicit LeaseGroup(std::vector<HeldLease> members)
      : Holding({}, {}, of(members[0])->backend()),
        members_(std::move(members)),
        on_end_(signal().ended(), [this] {
          for (const HeldLease& member : members_) member.release_soon();
        }) {
    for (const HeldLease& member : members_) {
      relays_.emplace_back(of(member)->signal(), signal());
      of(member)->watch();
    }
  }

  std::span<const HeldLease> members() const override { return members_; }

 private:
  LeaseStatus read_status() override {
    LeaseStatus worst{LeaseState::held, {}, std::chrono::nanoseconds::max()};
    for (const HeldLease& member : members_) {
      const LeaseStatus status = of(member)->status();
      if (rank_lease_state(status.state) > rank_lease_state(worst.state))
        worst.state = status.state;
      worst.remaining = std::min(worst.remaining, status.remaining);
    }
    return worst;
  }

  const std::vector<HeldLease> members_;
  const LossSignal::Callback on_end_;
  std::list<LossRelay> relays_;
};

}  // namespace

HeldLease join_leases(std::vector<HeldLease> members) {
  CASBOOK_ASSERT(!members.empty());
  if (members.size() == 1) return members[0];
  std::ranges::sort(members, {}, [](const HeldLease& member) { return member.fence().lease; });
  return HeldLease(std::make_shared<LeaseGroup>(std::move(members)));
}

}  // namespace casbook::client
