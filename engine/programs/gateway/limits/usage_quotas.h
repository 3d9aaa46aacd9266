// The quotas on what a user holds: locks and open holds.
//
// The book is the only record of these, so the quotas outlast a restart and apply on every gateway.
// Counting reads a whole table, and is done in another thread. Between counts, the gateway keeps an
// estimate. A request that the estimate would refuse waits for a count that begins after it
// arrived, so it is refused only for what the user really holds.
#pragma once

#include "book/user_names.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the tag that the user's locks get. Only a user with a quota on locks has one.
inline uint32_t lock_tag_of(const User& user) {
  return user.quotas.locks == 0 ? 0 : book::tag_of_user(user.name);
}

// Adds `count` to the estimate, at most once for each request. Errors: quota_exceeded, which is not
// final before confirm_over_quota(). Precondition: the user has this quota.
Result<void> claim_quota(Call& call, QuotaKind kind, uint32_t count);
// Takes `count` off the estimate. Calling it is optional, and only makes counts rarer.
void return_quota(Call& call, QuotaKind kind, uint32_t count);
// Returns `refusal` if a count for this request has confirmed it. Otherwise it orders a count, and
// postpones the request.
Error confirm_over_quota(Call& call, QuotaKind kind, const Error& refusal);

}  // namespace casbook::gateway
