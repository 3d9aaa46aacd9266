#include "gateway/cluster/topology.h"

#include "daemon/runtime/members_file.h"

namespace casbook::gateway {

void Topology::observe(const BookFile* file, uint64_t now_ms) {
  constexpr uint64_t kElectionMs = 1000;
  if (file) status_ = api::read_cluster_status(file->core());
  is_cut_off_ = false;
  if (!is_cluster()) return;
  learn_addresses(now_ms);
  const bool has_daemon = file && file->has_daemon();
  const bool is_current = has_daemon && (status_.leader != status_.node || file->leads());
  leader_ = is_current ? status_.leader : 0;
  if (leader_ != 0) {
    last_led_ms_ = now_ms;
    // The arena has the newest address, but truncates a long one.
    const size_t bytes = status_.leader_address.size();
    if (bytes != 0 && bytes < sizeof(arena::ReplicationLines::leader_address))
      daemons_[leader_] = status_.leader_address;
  }
  is_cut_off_ = !has_daemon || now_ms - last_led_ms_ > kElectionMs;
}

// The daemon's list of members overrides cluster.nodes. If it is missing, nothing changes.
void Topology::learn_addresses(uint64_t now_ms) {
  constexpr uint64_t kLearningPauseMs = 100;
  if (now_ms < next_learning_ms_) return;
  next_learning_ms_ = now_ms + kLearningPauseMs;
  if (const auto members = daemon::read_members_file(directory_, book_))
    for (const auto& [node, address] : *members) daemons_[node] = address;
}

bool Topology::is_in_doubt(uint64_t span_ms) const {
  if (leads() || is_cut_off_) return false;
  const int64_t since_ms = base::wall_clock_ms() - static_cast<int64_t>(span_ms);
  return std::none_of(status_.nodes.begin(), status_.nodes.end(), [&](const NodeStatus& node) {
    return node.id == leader_ && node.heard_ms > since_ms;
  });
}

std::optional<Endpoint> Topology::find_leader(const Endpoint& here) const {
  return leader_ != 0 && leader_ != own_node() ? find_gateway(leader_, here) : std::nullopt;
}

std::vector<Peer> Topology::list_peers(const Endpoint& here) {
  std::vector<Peer> peers{own_peer(here)};
  size_t first = 0;
  for (const NodeStatus& node : status_.nodes) {
    const auto gateway = find_gateway(node.id, here);
    if (node.is_self || node.role == "none" || !gateway) continue;
    if (node.id == leader_) first = peers.size();
    peers.push_back({node.id, *gateway});
  }
  if (is_cut_off_ && peers.size() > 1) first = 1 + guesses_++ % (peers.size() - 1);
  std::swap(peers[0], peers[first]);
  return peers;
}

std::optional<Endpoint> Topology::find_gateway(uint64_t node, const Endpoint& here) const {
  if (const auto peer = peers_.find(node); peer != peers_.end()) return peer->second;
  if (node == own_node()) return here;
  const auto daemon = daemons_.find(node);
  if (daemon == daemons_.end() || here.port == 0) return std::nullopt;
  auto endpoint = Endpoint::parse(daemon->second);
  if (endpoint) endpoint->port = here.port;
  return endpoint;
}

}  // namespace casbook::gateway
