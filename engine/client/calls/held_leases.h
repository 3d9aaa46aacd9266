// The leases that a client has given to its program, until they are released. It counts the entries
// of an owner, so a re-entry needs no commit. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <unordered_map>

#include "client/calls/holding.h"

namespace casbook::client {

class HeldLeases {
 public:
  // Is called on any thread with a lease that has ended by itself, or that the program has given
  // up.
  using Orphan = std::function<void(const HoldingPtr&)>;

  explicit HeldLeases(Orphan orphan) : orphan_(std::move(orphan)) {}

  // Returns the program's handle of a new grant.
  HeldLease keep(const AcquireLease& request, const HoldingPtr& grant);
  // Works like keep(), for a grant that is re-entered by its fence and not by an owner.
  HeldLease keep_for_lock(const HoldingPtr& grant);
  // Errors: lease_expired.
  Result<HeldLease> reenter_lock(const Fence& fence);
  // Returns nothing unless the request's owner holds the lease. Errors: lease_deadlock.
  std::optional<Result<HeldLease>> try_reenter(const AcquireLease& request);
  // Forgets the lease, and stops it. Returns the grant that the book has to release, or null if its
  // owner has other entries.
  HoldingPtr release(const HoldingPtr& lease);
  void note_superseded(const Fence& fence);

  bool contains(const HoldingPtr& lease) const { return kept_.contains(lease); }
  // Returns null if there is none.
  HoldingPtr find_any() const { return kept_.empty() ? nullptr : kept_.begin()->first; }

 private:
  class Entry;
  struct Ownership {
    HoldingPtr grant;
    std::string owner;
    uint32_t permits = 1;
    size_t entry_count = 0;
  };

  HeldLease make_handle(const HoldingPtr& lease);
  HeldLease enter(const std::shared_ptr<Ownership>& ownership);

  const Orphan orphan_;
  std::unordered_map<HoldingPtr, LossSignal::Callback> kept_;
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Ownership>> owners_;  // by name
};

}  // namespace casbook::client
