#include "gateway/keys/key_access.h"

#include "gateway/cluster/routing.h"

namespace casbook::gateway {

namespace {

// An expiry is no commit, and a failover gives each lease its TTL again: "it is free" would be
// undone. So the step commits the expiry. This writes nothing where the lease was released.
void keep_free(Call& call, std::string_view key) {
  call.step->release(key);
  if (!call.request) return;
  std::vector<std::string>& leases = call.request->free_leases;
  std::string lease = call.client.lease_of(key);
  if (!std::ranges::contains(leases, lease)) leases.push_back(std::move(lease));
}

// The second form is for a lock whose whole name is a hash tag.
[[gnu::noinline]] bool has_right_over_lock_of(const User& user, Right right, std::string_view key) {
  const auto lock = find_lock_of(key);
  return lock &&
         (user.has_over_lease(right, *lock) || user.has_over_lease(right, "{" + *lock + "}"));
}

}  // namespace

bool has_right_over_key(const User& user, Right right, std::string_view key) {
  return user.has_over_lease(right, key) || has_right_over_lock_of(user, right, key);
}

Result<void> check_right_over_key(const User& user, Right right, std::string_view key) {
  return has_right_over_key(user, right, key) ? Result<void>() : user.lacks(right, key);
}

Result<KeyView> read_key(Call& call, std::string_view key, Right right) {
  // One result for all paths, so that it is never moved.
  auto view = has_right_over_key(call.user(), right, key)
                  ? call.step->read(key)
                  : Result<KeyView>(call.user().lacks(right, key));
  if (!view) return view;
  if (!view->held) keep_free(call, key);
  if (view->shares != 0 || (!view->held && view->awaited)) {
    view->held = view->native = true;
    view->remaining = kNoEndRemaining;
  }
  if (view->native) view->value = "casbook:" + std::to_string(view->lease.token.value);
  return view;
}

Result<KeyView> read_to_change(Call& call, std::string_view key) {
  auto view = read_key(call, key, Right::lease);
  if (view && view->native) view = held_natively(key);
  return view;
}

Result<KeyView> expect_type(Result<KeyView> view, KeyType type) {
  if (!view || !view->held || view->native || view->type == type) return view;
  if (type == KeyType::string && view->type == KeyType::owned) return view;
  return redis_error("WRONGTYPE Operation against a key holding the wrong kind of value");
}

Error held_natively(std::string_view key) {
  return base::error_of(Code::lease_held,
                        "the lock " + base::quoted(key) +
                            " is shared, or a process on the host holds or waits for it, so this "
                            "command cannot change it. To take it from its holder, run casbook "
                            "lease revoke");
}

void grant_key(Call& call, std::string_view key, KeyType type, std::string_view value,
               std::chrono::milliseconds ttl) {
  if (call.step->grant(key, type, value, ttl))
    call.changes->note_grant(key, value, epoch_of_key(call.service, key));
}

Result<void> write_own_token(Call& call, std::string_view key) {
  const auto view = call.step->read(key);
  if (!view) return view.error();
  if (!view->held) return Code::book_full;  // it has the name of a signal, and was skipped
  return answered(call.reply.pending_token(call.changes->number_of_grant(key)));
}

// A revocation caps the time. That is an error, not 0: scripts that extend ignore the number, and
// their client would count on time that it does not have.
Result<void> retime_key(Call& call, std::string_view key, std::chrono::milliseconds ttl) {
  call.step->set_deadline(key, ttl);
  const auto after = call.step->read(key);
  if (!after) return after.error();
  call.changes->note_renewal(key);
  if (time_left(*after) >= ttl) return {};
  return base::error_of(
      Code::lease_expired,
      "the lock " + base::quoted(key) +
          " is being revoked and cannot be extended past its grace period. Release it");
}

Result<void> release_key(Call& call, std::string_view key) {
  const auto view = call.step->read(key);
  if (!view) return view.error();
  call.step->release(key);
  call.changes->note_release(key, view->lease.token);
  return {};
}

void call_waiter(Call& call, std::string_view key) {
  if (!call.service.lines.is_empty()) call.changes->news.leases.insert(call.client.lease_of(key));
}

Result<int64_t> parse_redis_integer(std::string_view word) {
  const bool has_leading_zero = word.starts_with("-0") || (word.starts_with('0') && word != "0");
  if (const auto number = parse_integer<int64_t>(word); number && !has_leading_zero) return *number;
  return redis_error("ERR value is not an integer or out of range");
}

}  // namespace casbook::gateway
