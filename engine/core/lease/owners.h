// Who holds a slot, and whether another owner may take it.
#pragma once

#include "arena/life_watch.h"
#include "lease/slot.h"

namespace casbook::lease {

class Owners {
 public:
  // `self`: {} for an observer. Without a watch each question about a life opens the book's file.
  Owners(const commit::Store& store, arena::AttachmentRef self, const arena::LifeWatch* watch)
      : mapping_(store.mapping()), self_(self), watch_(watch) {}

  arena::AttachmentRef self() const { return self_; }
  uint64_t incarnation() const { return mapping_.header().incarnation; }
  uint64_t holder_for(const AcquireOptions& options) const {
    return options.detached ? kDetached : self_.value;
  }

  bool is_alive(arena::AttachmentRef ref) const {
    if (ref == self_ && ref.value != 0) return true;
    return watch_ ? watch_->is_alive(ref) : arena::is_attachment_alive(mapping_, ref);
  }
  // The rest is asked of slots that have a holder.
  bool is_attached_here(const Slot& slot) const {
    return slot[kHolder] != kDetached && slot[kIncarnation] == incarnation();
  }
  bool is_dead(const Slot& slot) const {
    return is_attached_here(slot) && !is_alive({slot[kHolder]});
  }
  bool has_lapsed(const Slot& slot, int64_t now_ns) const {
    return slot.deadline() <= now_ns || is_dead(slot);
  }
  // Holds it under these options: same attachment or detached, same owner id.
  bool is_owner(const Slot& slot, const AcquireOptions& options) const {
    return slot[kHolder] == holder_for(options) && slot[kIncarnation] == incarnation() &&
           slot[kOwnerId] == options.owner_id;
  }
  // The operation id alone is none: another owner may have chosen the same number.
  bool is_repeat(const Slot& slot, const AcquireOptions& options) const {
    return options.operation_id != 0 && !slot.is_revoking() &&
           slot[kAcquireOperation] == options.operation_id && is_owner(slot, options);
  }

 private:
  const arena::Mapping& mapping_;
  arena::AttachmentRef self_;
  const arena::LifeWatch* watch_;
};

}  // namespace casbook::lease
