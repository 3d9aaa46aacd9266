// How a group's leader answers the other groups and the command, and what it learns from them.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

// Fails with bad_argument if the request is for another deployment or group, book_closed while the
// book is joining, and not_admitted if a restored or replaced book would act as its group.
Result<void> check_addressee(const api::Core& core, const Envelope& envelope);

// Returns whether it reads whole tables or files. Such a request does not change the book.
bool is_slow(const Request& request);
// Both require that check_addressee() has passed. The caller must delay the answer until the end of
// the log has reached the best level, carry out a Pause, and fill Description::trouble. The slow
// requests that messages.h leaves to the gateway fail here with bad_argument.
Result<Answer> answer_slow(const api::Core& core, const Request& request,
                           const RecordSource& records);
Result<Answer> answer_quick(PinnedSession& session, const Envelope& envelope);

// These store newer information about the groups' gateways and the owners of other slots in the
// book, so that routing works while etcd is unavailable.
Result<void> learn_hosts(PinnedSession& session, const Directory& groups);
Result<void> learn_owners(PinnedSession& session, const std::vector<SlotRun>& runs);

}  // namespace casbook::sharding
