// CLUSTER: the same topology in the three forms that clients read. The first peer is the master.
#include "gateway/commands.h"

namespace casbook::gateway {

namespace {

using Peers = std::vector<Peer>;

// Clients expect 40 hexadecimal digits.
std::string redis_node_id(uint64_t node) {
  const std::string digits = std::to_string(node);
  return std::string(40 - digits.size(), '0') + digits;
}

Reply& write_slots(Reply& reply, const Peers& peers) {
  reply.array(1).array(2 + peers.size()).integer(0).integer(kSlotCount - 1);
  for (const Peer& peer : peers)
    reply.array(3)
        .text(peer.gateway.host)
        .integer(peer.gateway.port)
        .text(redis_node_id(peer.node));
  return reply;
}

Reply& write_shards(Reply& reply, const Peers& peers, bool has_tls) {
  reply.array(1).map(2).text("slots").array(2).integer(0).integer(kSlotCount - 1);
  reply.text("nodes").array(peers.size());
  for (const Peer& peer : peers) {
    reply.map(7).text("id").text(redis_node_id(peer.node));
    reply.text(has_tls ? "tls-port" : "port").integer(peer.gateway.port);
    reply.text("ip").text(peer.gateway.host).text("endpoint").text(peer.gateway.host);
    reply.text("role").text(&peer == &peers.front() ? "master" : "replica");
    reply.text("replication-offset").integer(0).text("health").text("online");
  }
  return reply;
}

std::string describe_nodes(const Peers& peers, uint64_t term) {
  std::string lines;
  for (const Peer& peer : peers) {
    const bool is_master = &peer == &peers.front();
    lines += redis_node_id(peer.node) + " " + peer.gateway.text() + "@0 ";
    if (peer.is_self) lines += "myself,";
    lines += is_master ? "master -" : "slave " + redis_node_id(peers.front().node);
    lines += " 0 0 " + std::to_string(term) + (is_master ? " connected 0-16383\n" : " connected\n");
  }
  return lines;
}

std::string describe_cluster(const Topology& topology) {
  return std::string("cluster_state:") + (topology.has_leader() ? "ok" : "fail") +
         "\r\ncluster_slots_assigned:16384\r\ncluster_size:1\r\ncluster_current_epoch:" +
         std::to_string(topology.term()) + "\r\n";
}

// Clients ask for the topology when the leader has failed them, and give up after a few quick
// tries: sooner than a follower misses the leader. So a follower answers when it has heard a leader
// since the question came, or just before the clients' own time-out of a second.
bool try_await_leader(Call& call, const Topology& topology) {
  const uint64_t now_ms = call.service.loop.now_ms();
  call.patience.timeout = std::chrono::milliseconds(700);
  if (topology.is_in_doubt(now_ms - call.client.postponed_ms.value_or(now_ms)))
    call.postpone({.code = Code::wait_timeout});
  return call.is_postponed;
}

Result<void> run_cluster(Call& call) {
  Topology& topology = call.service.observe_topology();
  Reply& reply = call.reply;
  const auto is = [&](std::string_view name) { return is_subcommand(call.words, name, 2); };
  const auto peers = [&] { return topology.list_peers(call.client.here); };
  if ((is("slots") || is("shards") || is("nodes")) && try_await_leader(call, topology)) return {};
  if (is("slots")) return answered(write_slots(reply, peers()));
  if (is("shards"))
    return answered(write_shards(reply, peers(), !call.service.config.tls.key.empty()));
  if (is("nodes")) return answered(reply.text(describe_nodes(peers(), topology.term())));
  if (is("info")) return answered(reply.text(describe_cluster(topology)));
  if (is("myid")) return answered(reply.text(redis_node_id(topology.own_node())));
  if (is_subcommand(call.words, "keyslot", 3))
    return answered(reply.integer(slot_of(call.words[2])));
  return unknown_subcommand(call.words);
}

constexpr Command kClusterCommands[] = {{"cluster", -2, run_cluster}};

}  // namespace

Commands cluster_commands() { return kClusterCommands; }

}  // namespace casbook::gateway
