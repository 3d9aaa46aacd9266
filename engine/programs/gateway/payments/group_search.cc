#include "gateway/payments/group_search.h"
#include "shard_history/host_history.h"

namespace casbook::gateway {

GroupSearch::GroupSearch(const Call& call)
    : peer_state_(call.service.peer_state),
      core_(call.file->share_core()),
      timeout_(call.wait_policy.timeout) {}

void GroupSearch::visit(const std::function<void(const sharding::GroupReader&)>& use) const {
  const book::SlotTable table(core_->store);
  PeerLink link(peer_state_.with([](auto& state) { return state.access; }),
                [&table](uint32_t group) { return table.hosts(group).hosts; });
  sharding::HostHistory history(core_, timeout_);
  const auto check_reachable = [this](uint32_t group) {
    return peer_state_.is_down(group) ? group_unavailable(group) : Result<void>();
  };
  use({*core_, link, timeout_, std::bind_front(&sharding::HostHistory::answer, &history),
       check_reachable});
}

GroupSearch GroupSearch::with_short_timeout() const {
  constexpr std::chrono::milliseconds kPatience{2000};
  GroupSearch impatient = *this;
  impatient.timeout_ = std::min(timeout_ / 4, kPatience);
  return impatient;
}

std::optional<book::Refunded> GroupSearch::sum_refunds(const sharding::PastPayment& payment) const {
  const auto sums = with_short_timeout().run(
      [&](const auto& groups) { return sharding::sum_refunds(groups, payment); });
  return sums ? std::optional(*sums) : std::nullopt;
}

std::optional<sharding::PastPayment> GroupSearch::find_moved_record(const PaymentInfo& answer,
                                                                    book::PayerSlot slot) const {
  return with_short_timeout().run(
      [&](const auto& groups) { return sharding::find_moved_record(groups, answer, slot); });
}

}  // namespace casbook::gateway
