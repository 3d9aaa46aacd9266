// Makes a session's calls for leases wait for its level.
#pragma once

#include <span>
#include <vector>

#include "api/level_waiter.h"
#include "api/session_impl.h"

namespace casbook::api {

inline std::span<const Grant> span_of_grants(const Grant& grant) { return {&grant, 1}; }
inline std::span<const Grant> span_of_grants(const std::vector<Grant>& grants) { return grants; }

// Waits for grants that share one commit, and releases them if they do not reach the level.
[[gnu::noinline]] inline Result<void> keep_grants(Session& session, std::span<const Grant> grants) {
  SessionAccess::Impl& impl = SessionAccess::impl_of(session);
  auto kept = impl.book->wait(grants.front().position, impl.level_of(), Until{}.timeout);
  if (kept || kept.error().code == Code::undone) return kept;
  for (const Grant& grant : grants)
    if (!grant.replayed) (void)session.release(grant.lease);  // or else it ends by its TTL
  return kept;
}

// Returns the grants of `acquire` once they are safe. A recovery that lost a grant would allow a
// second holder.
template <class Acquire>
auto acquire_at_level(Session& session, Acquire acquire) -> decltype(acquire()) {
  SessionAccess::Impl& impl = SessionAccess::impl_of(session);
  const SessionEntry entry(impl.user);
  if (!entry) return Code::session_busy;
  if (impl.level_of() == Level::memory) return acquire();
  // Progress: each further round follows a failover.
  for (;;) {
    auto grants = acquire();
    if (!grants) return grants;
    const auto kept = keep_grants(session, span_of_grants(*grants));
    if (kept) return grants;
    if (kept.error().code != Code::undone || !impl.forwards()) return kept.error();
  }
}

// Returns the answer of `change` once it is safe. Errors: also undone, outcome_unknown.
template <class Change>
auto change_lease_at_level(SessionAccess::Impl& session, Change change) -> decltype(change()) {
  const SessionEntry entry(session.user);
  if (!entry) return Code::session_busy;
  if (session.level_of() == Level::memory) return change();
  auto answer = change();
  if (!answer) return answer;
  Position position;
  if constexpr (std::is_same_v<decltype(answer), Result<Position>>)
    position = *answer;
  else
    position = answer->position;
  if (auto reached = LevelWaiter(*session.book, {session.level_of()}).wait(position); !reached)
    return reached.error();
  return answer;
}

}  // namespace casbook::api
