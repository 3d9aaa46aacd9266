// What the commands on keys have in common. All of it runs within a step.
//
// A command checks all its keys before it writes one: a script may catch its error and continue.
#pragma once

#include "gateway/commands/commands.h"

namespace casbook::gateway {

constexpr uint32_t kReadsKeys = kInStep | kScriptable | kQueueable;
constexpr uint32_t kWritesKeys = kReadsKeys | kWrites;

// The right over a lock includes the keys that its library derives from it.
bool has_right_over_key(const User& user, Right right, std::string_view key);
Result<void> check_right_over_key(const User& user, Right right, std::string_view key);

// Returns a key as Redis clients see it, if the user has `right` over it. What they cannot change
// is `native`: held by a process, shared, or about to go to a process that waits in line.
Result<KeyView> read_key(Call& call, std::string_view key, Right right);
// Refuses a key that is native.
Result<KeyView> read_to_change(Call& call, std::string_view key);
// Refuses a key that is held with another type. `string` includes `owned`.
Result<KeyView> expect_type(Result<KeyView> view, KeyType type);
Error held_natively(std::string_view key);

void grant_key(Call& call, std::string_view key, KeyType type, std::string_view value,
               std::chrono::milliseconds ttl);
// Writes the token that the step's commit will give the key. Precondition: after grant_key().
Result<void> write_own_token(Call& call, std::string_view key);
// Errors: lease_expired, if a revocation does not leave that much time.
Result<void> retime_key(Call& call, std::string_view key, std::chrono::milliseconds ttl);
Result<void> release_key(Call& call, std::string_view key);
// Wakes the first request that waits for the key, once the step has committed.
void call_waiter(Call& call, std::string_view key);

Result<int64_t> parse_redis_integer(std::string_view word);

}  // namespace casbook::gateway
