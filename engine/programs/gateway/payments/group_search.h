// Lets a job read the history of all groups, over this gateway's links.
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

  const api::Core& core() const { return *core_; }

  // Returns use(reader).
  template <class Use>
  auto run(Use use) const {
    std::optional<std::invoke_result_t<Use, const sharding::GroupReader&>> result;
    visit([&](const sharding::GroupReader& reader) { result.emplace(use(reader)); });
    return std::move(*result);
  }

  // These two return nothing if a group cannot answer soon.
  std::optional<book::Refunded> sum_refunds(const sharding::PastPayment& payment) const;
  std::optional<sharding::PastPayment> find_moved_record(const PaymentInfo& answer,
                                                         book::PayerSlot slot) const;

 private:
  GroupSearch with_short_timeout() const;
  void visit(const std::function<void(const sharding::GroupReader&)>& use) const;

  SharedPeerState& peer_state_;
  std::shared_ptr<api::Core> core_;
  std::chrono::milliseconds timeout_;
};

}  // namespace casbook::gateway
