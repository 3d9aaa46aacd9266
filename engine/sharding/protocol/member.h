// How a group's leader answers the other groups and the command, and what it learns from them.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

// Errors: bad_argument: the request is for another cluster or group; book_closed: still joining;
// not_admitted: the request would have a restored or replaced book act as its group.
Result<void> check_addressee(const api::Core& core, const Envelope& envelope);

// Returns whether it reads whole tables or files. Such a request does not change the book.
bool is_slow(const Request& request);
// Precondition of both: check_addressee(). The caller holds the answer back until the end of the
// log has the best level. Pause is the caller's to keep, Description::trouble the caller's to fill.
// The slow requests that messages.h leaves to the gateway fail here with bad_argument.
Result<Answer> answer_slow(const api::Core& core, const Request& request,
                           const book::RecordSource& records);
Result<Answer> answer_quick(PinnedSession& session, const Envelope& envelope);

// Keeps in the book what is newer than it has: the gateways of groups, and who owns the slots that
// are not its own. So it routes while etcd is away.
Result<void> learn_hosts(PinnedSession& session, const Directory& groups);
Result<void> learn_owners(PinnedSession& session, const std::vector<SlotRun>& runs);

}  // namespace casbook::sharding
