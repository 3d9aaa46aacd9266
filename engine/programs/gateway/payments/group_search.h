// Runs the searches of protocol/original_search.h over this gateway's history and links.
#pragma once

#include "gateway/commands/call.h"
#include "protocol/original_search.h"

namespace casbook::gateway {

// Its calls block until other groups have run a job of their Service::journal_jobs, so they must
// run in another queue.
class GroupSearch {
 public:
  // Precondition: the call has entered the book.
  explicit GroupSearch(const Call& call);

  Result<std::optional<sharding::Original>> find_original(const sharding::FindPayment& request,
                                                          const sharding::Order& refund) const;
  // Returns nothing if a group cannot tell its sums soon.
  std::optional<book::Refunded> sum_refunds(const PaymentInfo& payment) const;

 private:
  template <class Use>
  auto search(std::chrono::milliseconds timeout, Use use) const;

  const GatewayConfig& config_;
  SharedPeerState& peer_state_;
  std::shared_ptr<api::Core> core_;
  std::chrono::milliseconds timeout_;
};

}  // namespace casbook::gateway
