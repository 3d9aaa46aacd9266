// Redirects a request that this gateway cannot run, to its cluster's leader or to another group.
//
// A client routes by the slot of the key that COMMAND names. MOVED updates the client's map, so it
// is used only if that key leads to the right group. Otherwise ASK redirects this one request, as
// when the key is a payment ID or a non-canonical form of an account ID.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the table of slots if the book belongs to a sharded deployment.
std::optional<book::SlotTable> slots_of(const Service& service);

// Fails with CLUSTERDOWN unless this gateway may serve slots. It may not if it is configured with
// etcd and its book has not joined, unless etcd is known to hold no layout. Postpones the call
// while that may be about to change.
// A restored book that is not admitted serves only `is_reading` calls, and a replaced book none.
Result<void> check_membership(Call& call, bool is_reading);

// In a sharded deployment, sets the call's slot, or fails with bad_argument without an account.
Result<void> route_by(Call& call, const std::optional<AccountId>& account);
// Fails with slot_moved if the call's slot or group is not this book's.
Result<void> check_route(const Call& call);
// Returns the answer to a call that was refused as not_leader, slot_moved or slot_moving, or
// postpones it while its slot is between two groups.
Error reroute(Call& call, const Error& refusal);

// Returns the error of a request that this host can neither run, forward nor redirect.
Error explain_missing_leader(Service& service);

// A group as CLUSTER shows it. The first peer is the one to ask.
struct Shard {
  std::vector<Peer> peers;
  std::vector<sharding::SlotRun> runs;
  bool is_down = false;
};
std::vector<Shard> list_shards(Service& service, const Endpoint& here);

// Returns the epoch of the key's slot. A token is a position in the owning group, so after a move
// it takes the form EPOCH:POSITION to keep later tokens greater.
uint32_t epoch_of_key(const Service& service, std::string_view key);

}  // namespace casbook::gateway
