// Where a request belongs when this gateway cannot run it: to the group's leader, or to another
// group.
//
// A client finds a key's group by the slot of the word that COMMAND names. MOVED corrects its map,
// and is said only where that word leads to the right group. Else ASK sends this one request there:
// the word is a payment id, or an account in another form than its canonical one.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the table of slots if the book belongs to a cluster.
std::optional<book::SlotTable> slots_of(const Service& service);

// Fails with CLUSTERDOWN unless this gateway may serve slots. It may not if it is configured with
// etcd and its book has not joined, unless etcd is known to hold no layout. Postpones the call
// while that may be about to change.
// A restored book that is not admitted serves only `is_reading` calls, and a replaced book none.
Result<void> check_membership(Call& call, bool is_reading);

// Sets the call's slot, in a cluster. Errors: bad_argument: there is no account to go by.
Result<void> route_by(Call& call, const std::optional<AccountId>& account);
// Errors: slot_moved: the call names a slot or a group that is not this book's.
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

// A token is a position of the group that has the key. Once its slot has moved it is
// EPOCH:POSITION, so that a later one is still the larger pair.
uint32_t epoch_of_key(const Service& service, std::string_view key);

}  // namespace casbook::gateway
