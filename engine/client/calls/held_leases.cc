#include "client/calls/held_leases.h"

#include "base/atomic.h"
#include "base/error.h"
#include "base/quote.h"

namespace casbook::client {

namespace {

// The owner is the grant itself. A program's owner never has a NUL byte.
AcquireLease claim_of_lock(const Fence& fence) {
  return {.name = fence.lease,
          .owner = std::to_string(fence.epoch) + '\0' + std::to_string(fence.token.value)};
}

}  // namespace

// One entry of an owner. It shows the state of the grant, unless it was released before that.
class HeldLeases::Entry final : public Holding {
 public:
  explicit Entry(std::shared_ptr<Ownership> ownership)
      : Holding(ownership->grant->fence(), ownership->grant->holder(), ownership->grant->backend()),
        ownership_(std::move(ownership)),
        relay_(ownership_->grant->signal(), signal()) {}

  Ownership& ownership() const { return *ownership_; }
  bool has_left() const { return has_left_.load_relaxed(); }  // Nothing else depends on it.
  void watch() override { ownership_->grant->watch(); }
  void note_superseded() override { ownership_->grant->note_superseded(); }
  void stop() override {
    has_left_.store_relaxed(!has_ended(status().state));
    signal().report(LeaseState::released);
  }

 private:
  LeaseStatus read_status() override {
    return has_left() ? LeaseStatus{LeaseState::released} : ownership_->grant->status();
  }

  const std::shared_ptr<Ownership> ownership_;
  const LossRelay relay_;
  base::PrivateAtomic<bool> has_left_{};
};

HeldLease HeldLeases::make_handle(const HoldingPtr& lease) {
  kept_.try_emplace(lease, lease->signal().ended(), [this, lease] { orphan_(lease); });
  return HeldLease({lease.get(), [lease](Holding*) { lease->release_soon(); }});
}

HeldLease HeldLeases::enter(const std::shared_ptr<Ownership>& ownership) {
  ++ownership->entry_count;
  return make_handle(std::make_shared<Entry>(ownership));
}

HeldLease HeldLeases::keep(const AcquireLease& request, const HoldingPtr& grant) {
  if (request.owner.empty()) return make_handle(grant);
  return enter(owners_[{request.name, request.owner}] =
                   std::make_shared<Ownership>(Ownership{grant, request.owner, request.permits}));
}

HeldLease HeldLeases::keep_for_lock(const HoldingPtr& grant) {
  return keep(claim_of_lock(grant->fence()), grant);
}

Result<HeldLease> HeldLeases::reenter_lock(const Fence& fence) {
  if (auto entry = try_reenter(claim_of_lock(fence))) return std::move(*entry);
  return base::error_of(Code::lease_expired,
                        "the lease " + base::quoted(fence.lease) + " ended while it was locked");
}

std::optional<Result<HeldLease>> HeldLeases::try_reenter(const AcquireLease& request) {
  const auto known =
      request.owner.empty() ? owners_.end() : owners_.find({request.name, request.owner});
  if (known == owners_.end()) return std::nullopt;
  if (has_ended(known->second->grant->status().state)) return std::nullopt;
  if (known->second->permits == request.permits) return enter(known->second);
  return base::error_of(Code::lease_deadlock, "the owner holds the lease with other permits");
}

HoldingPtr HeldLeases::release(const HoldingPtr& lease) {
  const bool was_kept = kept_.erase(lease) != 0;
  HoldingPtr grant = lease;
  if (auto* const entry = dynamic_cast<Entry*>(lease.get())) {
    Ownership& ownership = entry->ownership();
    ownership.entry_count -= was_kept;
    if (was_kept && ownership.entry_count != 0) entry->stop();
    if (ownership.entry_count != 0 || entry->has_left()) return nullptr;
    const auto known = owners_.find({entry->fence().lease, ownership.owner});
    if (known != owners_.end() && known->second.get() == &ownership) owners_.erase(known);
    grant = ownership.grant;
  }
  grant->stop();
  grant->signal().report(LeaseState::released);
  lease->signal().report(LeaseState::released);
  return grant;
}

void HeldLeases::note_superseded(const Fence& fence) {
  for (const auto& [lease, on_end] : kept_) {
    const Fence& own = lease->fence();
    if (own.token == fence.token && own.epoch == fence.epoch && own.lease == fence.lease)
      lease->note_superseded();
  }
}

}  // namespace casbook::client
