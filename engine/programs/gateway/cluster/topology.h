// The cluster as Redis Cluster clients see it: the leader is the master of its slots, and the other
// hosts are replicas. A single host appears as a cluster with only node 0.
#pragma once

#include "gateway/commands/book_file.h"
#include "gateway/protocol/config.h"

namespace casbook::gateway {

struct Peer {
  uint64_t node = 0;
  Endpoint gateway;
  bool is_self = false;
};

// `here` is the address by which the asking client has reached this gateway.
class Topology {
 public:
  explicit Topology(const GatewayConfig& config)
      : directory_(config.directory),
        book_(config.book),
        peers_(config.peers),
        daemons_(config.daemons) {}

  // Refreshes the leader, and periodically the addresses. `file` is null while it is replaced.
  void observe(const BookFile* file, uint64_t now_ms);
  bool is_cluster() const { return status_.clustered; }
  bool has_leader() const { return !is_cluster() || leader_ != 0; }
  bool leads() const { return !is_cluster() || leader_ == own_node(); }
  bool knows_peers() const { return !peers_.empty() || daemons_.size() > 1; }
  uint64_t leader() const { return leader_; }
  uint64_t own_node() const { return status_.node; }
  uint64_t term() const { return status_.leader_term; }

  // Returns whether the leader may be about to change, because an election is in progress or the
  // leader is another host that was not heard within the last `span_ms`.
  bool is_in_doubt(uint64_t span_ms) const;
  // Returns nothing unless another host is known to lead.
  std::optional<Endpoint> find_leader(const Endpoint& here) const;
  Peer own_peer(const Endpoint& here) const {
    return {own_node(), *find_gateway(own_node(), here), true};
  }
  // Returns the members with known gateways, starting with the one that clients should use. During
  // an election that is this one, which is sure to answer. A host that has lost its daemon or its
  // cluster names the others in turn instead, so that it does not trap its clients.
  std::vector<Peer> list_peers(const Endpoint& here);

 private:
  void learn_addresses(uint64_t now_ms);
  std::optional<Endpoint> find_gateway(uint64_t node, const Endpoint& here) const;

  const std::string directory_, book_;
  const std::map<uint64_t, Endpoint> peers_;
  std::map<uint64_t, std::string> daemons_;
  ClusterStatus status_;
  uint64_t leader_ = 0, last_led_ms_ = 0, guesses_ = 0;
  uint64_t next_learning_ms_ = 0;
  bool is_cut_off_ = false;
};

}  // namespace casbook::gateway
