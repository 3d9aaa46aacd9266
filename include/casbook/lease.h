// Leases: mutual exclusion with an owner, a TTL and a fencing token.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include <casbook/types.h>

namespace casbook {

// A TTL is 1 ms to 100 years, or has no end.
constexpr std::chrono::milliseconds kLeaseTtlMax = std::chrono::hours(24 * 36'525);
constexpr std::chrono::milliseconds kNoEnd = std::chrono::milliseconds::max();
constexpr std::chrono::nanoseconds kNoEndRemaining = std::chrono::nanoseconds::max();
constexpr uint32_t kLeaseTextBytesMax = 144;  // name and value together
constexpr uint32_t kLeaseStepNamesMax = 16;
constexpr uint32_t kSharedLease = 1024;  // as `permits`: a read lock, with the most there can be

// A lease as its holder knows it: where it lives and the token of its grant. Copyable, and may be
// handed to another process of the same book. Safety is the token, checked inside the commit of the
// payment that it guards; the deadline only allows a takeover.
struct Lease {
  uint64_t place = UINT64_MAX;
  Position token;  // the position of the grant: never repeats, as text a decimal number
  bool operator==(const Lease&) const = default;
};

struct AcquireOptions {
  std::chrono::milliseconds ttl{5000};  // up to kLeaseTtlMax, or kNoEnd
  // Who holds it, chosen by the caller, within this attachment: the same owner may acquire again
  // (re-entry: same token, count + 1, never a shorter deadline). Work may move between threads.
  // With 0, each acquisition is a separate owner.
  uint64_t owner_id = 0;
  // Bound (the default): free at once when this process dies. Detached: kept by TTL and token
  // alone, for what is handed from process to process.
  bool detached = false;
  // A retry under the same id is the same operation. 0: no retry.
  uint64_t operation_id = 0;
  // Wait at most this long; 0: try once.
  std::chrono::milliseconds wait{0};
  // Ends the wait with wait_cancelled at once.
  std::stop_token stop{};
  // 1: exclusive. Else so many may hold it, each with its own token and deadline, if all ask with
  // the same number; a caller with another waits until they have left.
  uint32_t permits = 1;
  // Says who holds it (host, process, job). Any bytes; a re-entry keeps the first.
  std::string value{};
  // A number that is stored with the grant. The gateway counts the locks of a user by it.
  uint32_t user_tag = 0;
};

struct Grant {
  Lease lease;
  std::chrono::nanoseconds remaining{};  // at a moment of the call; always positive
  uint32_t count = 1;                    // re-entries included
  bool replayed = false;                 // this operation id was granted before
  Position position{};                   // of the commit that this answer shows: wait() for it
};

struct Released {
  uint32_t count = 0;       // re-entries left; 0: the lease is free
  bool was_expired = false; // the deadline had passed, but nobody had taken it
  bool replayed = false;
  Position position{};      // of the commit that this answer shows: wait() for it
};

struct RevokeOptions {
  std::chrono::milliseconds grace{0};  // that the holders have to release it; up to kLeaseTtlMax
  std::optional<Position> token{};     // only this holder; else all that hold it now
  std::stop_token stop{};              // ends the wait of Session::revoke() within 10 ms
};

struct Revoked {
  std::vector<Lease> asked;
  uint32_t taken = 0;   // of those, how many did not release it themselves
  Position position{};  // wait() for it
};

// What became of one grant. The book knows the cause of an end until the slot's next release.
enum class LeaseState : uint8_t {
  held,
  revoking,    // held, and its holder is asked to release it
  in_doubt,    // of a LeaseHandle only: no renewal has succeeded for half the TTL
  expired,     // its time is over, or its bound owner dead
  revoked,     // it was not released within the grace time
  superseded,  // a later grant holds the name
  released,
};
constexpr bool has_ended(LeaseState state) { return state >= LeaseState::expired; }
CASBOOK_EXPORT const char* lease_state_name(LeaseState state);

struct LeaseStatus {
  LeaseState state = LeaseState::released;
  Lease lease;  // where it lives now; no place once the token has left the book
  std::chrono::nanoseconds remaining{};  // 0 once it has ended
};

struct LeaseWaiter {
  int64_t pid = 0;  // for people only
  uint64_t owner_id = 0;
  uint32_t permits = 1;
  std::chrono::nanoseconds waited{};
};

// One holder. A follower does not have the leader's clock, and shows the whole TTL as remaining.
struct LeaseInfo {
  std::string name;
  Lease lease;
  uint64_t owner_id = 0;
  bool detached = false;
  bool owner_alive = true;  // of a bound lease; a dead owner's is free for the next acquire
  uint32_t attachment = 0;  // index of the owner's attachment, of a bound lease
  int64_t pid = 0;          // of the owner, for people only
  uint32_t count = 0, waiters = 0;
  std::chrono::nanoseconds remaining{};  // negative: expired, not taken yet
  Position position{};      // of the last commit to it
  std::string value{};
  int64_t since_ms = 0;  // date of the grant; 0 if the book does not have it
  int64_t until_ms = 0;  // date of its end, unless it is renewed; 0: it has none
  bool shared = false, revoking = false;
  uint32_t permits = 1;
  // The waiters, first to last. Of a long line it has only a part, with the first of each process.
  std::vector<LeaseWaiter> line{};
};

}  // namespace casbook
