// Identifies the holder of a lease slot, and decides whether another owner may take it.
#pragma once

#include "arena/life_watch.h"
#include "lease/slot.h"

namespace casbook::lease {

class Owners {
 public:
  // `self` is {} for an observer. Without a watch, each liveness check opens the book's file.
  Owners(const commit::Store& store, arena::AttachmentRef self, const arena::LifeWatch* watch)
      : mapping_(store.mapping()),
        self_(self),
        watch_(watch),
        holder_{self.value, mapping_.header().incarnation} {}

  arena::AttachmentRef self() const { return self_; }
  // Makes later acquisitions on behalf of `holder`, whose calls may come from any host.
  void act_as(const arena::HolderName& holder) {
    holder_ = holder;
    spans_hosts_ = true;
  }
  uint64_t incarnation() const { return holder_.incarnation; }
  uint64_t holder_for(const AcquireOptions& options) const {
    return options.detached ? kDetached : holder_.word;
  }

  bool is_alive(arena::AttachmentRef ref) const {
    if (ref == self_ && ref.value != 0) return true;
    return watch_ ? watch_->is_alive(ref) : arena::is_attachment_alive(mapping_, ref);
  }
  // The remaining functions require a slot that has a holder.
  bool is_attached_here(const Slot& slot) const {
    return slot[kHolder] != kDetached && slot[kIncarnation] == mapping_.header().incarnation;
  }
  bool is_dead(const Slot& slot) const {
    if (arena::is_host_holder(slot[kHolder])) [[unlikely]]
      return is_host_holder_dead(slot.holder());
    return is_attached_here(slot) && !is_alive({slot[kHolder]});
  }
  bool has_lapsed(const Slot& slot, int64_t now_ns) const {
    return slot.deadline() <= now_ns || is_dead(slot);
  }
  // Returns whether a caller with these options is the slot's holder.
  bool is_owner(const Slot& slot, const AcquireOptions& options) const {
    return slot[kHolder] == holder_for(options) && slot[kOwnerId] == options.owner_id &&
           (slot[kIncarnation] == incarnation() || (options.detached && spans_hosts_));
  }
  // Detects a retry. It also compares the owner, since two owners may use the same operation ID.
  bool is_repeat(const Slot& slot, const AcquireOptions& options) const {
    return options.operation_id != 0 && !slot.is_revoking() &&
           slot[kAcquireOperation] == options.operation_id && is_owner(slot, options);
  }

 private:
  [[gnu::noinline]] bool is_host_holder_dead(const arena::HolderName& holder) const {
    return holder != holder_ && arena::HolderProbe(mapping_).is_dead(holder);
  }

  const arena::Mapping& mapping_;
  arena::AttachmentRef self_;
  const arena::LifeWatch* watch_;
  arena::HolderName holder_;
  bool spans_hosts_ = false;
};

}  // namespace casbook::lease
