// A release with finite windows moved a slot without its expired payment IDs. So after its
// conversion, a group that has ever received a slot takes no new ID until it has fetched those from
// every other group. SlotHead::awaits_ids records that.
//
// LINEARIZATION POINT: the commit that clears the flag. It follows the commits of all the IDs.
// After a crash, the next leader begins again, and skips the IDs that the book has.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

class LeftIdFetch {
 public:
  LeftIdFetch(PinnedSession& session, Link& link) : session_(session), link_(link) {}

  // Stores one page of IDs, or clears the flag after the last. It can be called again after an
  // error. Precondition: the book is in no move.
  Result<void> advance();

 private:
  Result<void> fetch_page(uint32_t keeper);

  PinnedSession& session_;
  Link& link_;
  ReadLeftIds request_;  // for the next page
  uint32_t keeper_ = 0;  // that has sent the previous page
};

// Does nothing unless the book awaits IDs.
Result<void> skip_left_ids(PinnedSession& session, const SkipLeftIds& request);

}  // namespace casbook::sharding
