// Raft's messages. ../node/PROTOCOL.md has their bytes and rules.
#pragma once

#include <variant>

#include "raft/entry.h"

namespace casbook::raft {

// libraft's `version` must be sent too, or the answer to a pre-vote would count as a vote.
struct AppendEntries {
  uint8_t version = 0;
  uint64_t term = 0, prev_index = 0, prev_term = 0, commit = 0;
  // The entries after prev_index. An outgoing message has only `count`, and the transport reads the
  // entries from an EntrySource. An incoming message has the prefix that has arrived.
  uint32_t count = 0;
  std::vector<EntryPtr> entries;
  uint64_t round = 0;  // the leader's latest round of confirming its leadership
};

struct AppendResult {
  uint8_t version = 0;
  uint64_t term = 0, rejected = 0, last_index = 0;
  uint16_t features = 0, capacity = 0;
};

struct VoteRequest {
  uint8_t version = 0;
  uint64_t term = 0, candidate = 0, last_index = 0, last_term = 0;
  bool disrupt_leader = false, is_pre_vote = false;
};

struct VoteResult {
  uint8_t version = 0;
  uint64_t term = 0;
  bool is_granted = false, is_pre_vote = false;
  uint16_t features = 0, capacity = 0;
};

struct TimeoutNow {
  uint8_t version = 0;
  uint64_t term = 0, last_index = 0, last_term = 0;
};

// Tells a follower to fetch a copy (catch_up.h), because the leader has compacted entries that it
// lacks. Everything up to `base_index` is committed.
struct Offer {
  uint64_t term = 0, base_index = 0, base_term = 0;
};

using Rpc = std::variant<AppendEntries, AppendResult, VoteRequest, VoteResult, TimeoutNow, Offer>;

struct OutgoingRpc {
  uint64_t to = 0;  // node
  Rpc message;
};

}  // namespace casbook::raft
