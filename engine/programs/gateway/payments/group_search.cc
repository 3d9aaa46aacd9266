#include "gateway/payments/group_search.h"

#include "gateway/peers/history_answers.h"

namespace casbook::gateway {

GroupSearch::GroupSearch(const Call& call)
    : config_(call.service.config),
      peer_state_(call.service.peer_state),
      core_(call.file->share_core()),
      timeout_(call.wait_policy.timeout) {}

template <class Use>
auto GroupSearch::search(std::chrono::milliseconds timeout, Use use) const {
  const book::SlotTable table(core_->store);
  PeerLink link(peer_state_.with([](auto& state) { return state.access; }),
                [&table](uint32_t group) { return table.hosts(group).hosts; });
  const auto find_here = [&](const sharding::FindPayment& request) {
    return find_recorded_payment({config_.book, config_.directory}, request, timeout);
  };
  const auto check_reachable = [this](uint32_t group) {
    return peer_state_.is_down(group) ? group_unavailable(group) : Result<void>();
  };
  return use(sharding::OriginalSearch{*core_, link, timeout, find_here, check_reachable});
}

Result<std::optional<sharding::Original>> GroupSearch::find_original(
    const sharding::FindPayment& request, const sharding::Order& refund) const {
  return search(timeout_, [&](const auto& groups) { return groups.find(request, refund); });
}

std::optional<book::Refunded> GroupSearch::sum_refunds(const PaymentInfo& payment) const {
  constexpr std::chrono::milliseconds kPatience{2000};
  if (!book::SlotTable(core_->store).head().is_placed()) return std::nullopt;
  const auto sums = search(std::min(timeout_ / 4, kPatience),
                           [&](const auto& groups) { return groups.sum_refunds(payment); });
  return sums ? std::optional(*sums) : std::nullopt;
}

}  // namespace casbook::gateway
