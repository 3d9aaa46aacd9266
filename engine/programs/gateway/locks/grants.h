// Fencing tokens, and which connection was granted which lock.
//
// A lock's value does not identify its holder if clients reuse the value, as in `SET key 1 NX`. The
// gateway therefore remembers the token of each grant until its connection releases the lock, and
// gives that connection no other token for it. Any other connection has to know a long value.
#pragma once

#include <set>
#include <unordered_map>

#include <boost/container/static_vector.hpp>

#include <casbook/lease.h>

#include "gateway/commands/client.h"
#include "gateway/protocol/reply.h"

namespace casbook::gateway {

// Holds at most 2 * kGenerationGrantsMax grants of all connections together, in about 20 MiB. It
// forgets the older half when it is full. The grants of closed connections leave in the same way.
class GrantMemory {
 public:
  static constexpr size_t kGenerationGrantsMax = 1 << 17;
  // A value of this size can be a random nonce. It is trusted if the grant is not remembered.
  static constexpr size_t kNonceBytesMin = 16;

  struct Grant {
    uint64_t value_hash = 0;
    FencingToken token{};
  };
  enum class Verdict {
    permitted,
    lost,      // the client asks about its own grant, and another has replaced that grant
    uncertain  // the same may be true
  };

  // Judges whether `client` may be told `current`, the token of the key's present holder. `value`
  // is the one that the client named, which equals the holder's.
  Verdict judge(const Client& client, std::string_view key, std::optional<std::string_view> value,
                FencingToken current) const;

 private:
  friend class StepChanges;
  using Generation = std::unordered_map<uint64_t, Grant>;  // by a hash of client and key

  const Grant* find(uint64_t name) const;
  void remember(uint64_t name, const Grant& grant);
  void forget(uint64_t name, Position token);

  Generation newer_, older_;
};

// The notifications that other clients get when a step has committed.
struct StepEvents {
  std::set<std::string> leases;                               // whose first waiter is called
  std::vector<std::pair<std::string, std::string>> messages;  // with their channels
};

// The changes that one run of a step makes to its keys. They take effect when the step commits.
class StepChanges {
 public:
  explicit StepChanges(const Client& client) : client_id_(client.id), database_(client.database) {}

  void note_grant(std::string_view key, std::string_view value, uint32_t epoch);
  void note_renewal(std::string_view key) { change_of(key).is_renewed = true; }
  void note_release(std::string_view key, Position token);
  // Returns false if the step may commit nothing, as when it releases a lock that it has just
  // taken.
  bool needs_commit() const;
  // Returns the number for Reply::pending_token(). Precondition: the step has granted the key.
  uint32_t number_of_grant(std::string_view key);

  // Completes the tokens in `reply`, and updates `memory`. `position` is that of the commit.
  void finish(Position position, Reply& reply, GrantMemory& memory) const;

  StepEvents news;
  int32_t added_keys = 0;  // see KeyStep::count_added_keys()

 private:
  struct Change {
    uint64_t name = 0;
    std::optional<GrantMemory::Grant> grant{};  // that the key has at the end of the step
    Position released{};                        // the token of the holder before the step
    bool is_renewed = false;
  };

  Change& change_of(std::string_view key);

  const uint64_t client_id_;
  const uint32_t database_;
  boost::container::static_vector<Change, kLeaseStepNamesMax> changes_;
};

}  // namespace casbook::gateway
