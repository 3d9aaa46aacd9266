// Implements CLUSTER, which shows the topology in three forms. A shard's first peer is its master.
#include <algorithm>
#include <functional>

#include "base/hash.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/commands.h"
#include "gateway/commands/handlers.h"

namespace casbook::gateway {

namespace {

using Shards = std::vector<Shard>;

constexpr std::string_view kClusterDownInfo =
    "cluster_state:fail\r\ncluster_slots_assigned:0\r\ncluster_size:0\r\n"
    "cluster_current_epoch:0\r\n";

// Clients expect 40 hexadecimal digits. In a sharded deployment the ID is derived from the address,
// because that is all that other groups know about a host.
std::string redis_node_id(const Call& call, const Peer& peer) {
  const std::string address = peer.gateway.text();
  const std::string digits = std::to_string(
      slots_of(call.service) ? base::hash_bytes(address.data(), address.size()) : peer.node);
  return std::string(40 - digits.size(), '0') + digits;
}

Reply& write_slots(Call& call, const Shards& shards) {
  size_t count = 0;
  for (const Shard& shard : shards) count += shard.runs.size();
  Reply& reply = call.reply.array(count);
  for (const auto& [peers, runs, is_down] : shards)
    for (const sharding::SlotRun& run : runs) {
      reply.array(2 + peers.size()).integer(run.first).integer(run.last);
      for (const Peer& peer : peers)
        reply.array(3)
            .text(peer.gateway.host)
            .integer(peer.gateway.port)
            .text(redis_node_id(call, peer));
    }
  return reply;
}

Reply& write_shards(Call& call, const Shards& shards) {
  const bool has_tls = !call.service.config.tls.key.empty();
  Reply& reply = call.reply.array(shards.size());
  for (const auto& [peers, runs, is_down] : shards) {
    reply.map(2).text("slots").array(2 * runs.size());
    for (const sharding::SlotRun& run : runs) reply.integer(run.first).integer(run.last);
    reply.text("nodes").array(peers.size());
    for (const Peer& peer : peers) {
      reply.map(7).text("id").text(redis_node_id(call, peer));
      reply.text(has_tls ? "tls-port" : "port").integer(peer.gateway.port);
      reply.text("ip").text(peer.gateway.host).text("endpoint").text(peer.gateway.host);
      reply.text("role").text(&peer == &peers.front() ? "master" : "replica");
      reply.text("replication-offset")
          .integer(0)
          .text("health")
          .text(is_down ? "failed" : "online");
    }
  }
  return reply;
}

std::string describe_nodes(const Call& call, const Shards& shards) {
  std::string lines;
  for (const auto& [peers, runs, is_down] : shards)
    for (const Peer& peer : peers) {
      const bool is_master = &peer == &peers.front();
      lines += redis_node_id(call, peer) + " " + peer.gateway.text() + "@0 ";
      if (peer.is_self) lines += "myself,";
      lines += is_master ? "master -" : "slave " + redis_node_id(call, peers.front());
      lines += " 0 0 " + std::to_string(call.service.topology.term()) + " connected";
      for (const sharding::SlotRun& run : std::span(runs).first(is_master ? runs.size() : 0))
        lines += " " + std::to_string(run.first) + "-" + std::to_string(run.last);
      lines += "\n";
    }
  return lines;
}

std::string describe_cluster(const Topology& topology, size_t shard_count) {
  return std::string("cluster_state:") + (topology.has_leader() ? "ok" : "fail") +
         "\r\ncluster_slots_assigned:16384\r\ncluster_size:" + std::to_string(shard_count) +
         "\r\ncluster_current_epoch:" + std::to_string(topology.term()) + "\r\n";
}

// Clients ask for the topology after the leader fails, and give up before a follower would notice
// the failure. A follower therefore delays its answer until it has heard from a leader, or until
// shortly before the clients' timeout of one second.
bool try_await_leader(Call& call, const Topology& topology) {
  const uint64_t now_ms = call.service.loop.now_ms();
  call.wait_policy.timeout = std::chrono::milliseconds(700);
  if (topology.is_in_doubt(now_ms - call.client.postponed_ms.value_or(now_ms)))
    call.postpone({.code = Code::wait_timeout});
  return call.is_postponed;
}

// Returns whether this follower has to name itself as the master, because the leader's gateway is
// down. It postpones the request until that is known.
bool must_stand_in(Call& call, const Topology& topology) {
  const auto leader = topology.find_leader(call.client.here);
  if (!leader || !serves_as_any_host(call.service)) return false;
  const auto is_reachable = call.service.leader_probe.is_reachable(
      *leader, call.client.postponed_ms.value_or(call.service.loop.now_ms()));
  if (!is_reachable) call.postpone({.code = Code::wait_timeout});
  return !is_reachable.value_or(false);
}

Result<void> run_cluster(Call& call) {
  Topology& topology = call.service.observe_topology();
  Reply& reply = call.reply;
  const auto is = [&](std::string_view name) { return is_subcommand(call.words, name, 2); };
  const bool shows_map = is("slots") || is("shards") || is("nodes");
  if (shows_map && try_await_leader(call, topology)) return {};
  const bool stands_in = shows_map && must_stand_in(call, topology);
  if (call.is_postponed) return {};
  const auto shards = [&] {
    Shards all = list_shards(call.service, call.client.here);
    if (!stands_in) return all;
    auto& peers = all.front().peers;
    std::stable_partition(peers.begin(), peers.end(), std::mem_fn(&Peer::is_self));
    return all;
  };
  // Some plain clients ask for CLUSTER NODES too.
  call.client.has_read_slot_map |= is("slots") || is("shards");
  if (shows_map || is("info")) {
    auto member = check_membership(call, false);
    if (!member && (shows_map || call.is_postponed)) return member;
    if (!member) return answered(reply.text(kClusterDownInfo));
  }
  if (is("slots")) return answered(write_slots(call, shards()));
  if (is("shards")) return answered(write_shards(call, shards()));
  if (is("nodes")) return answered(reply.text(describe_nodes(call, shards())));
  if (is("info")) return answered(reply.text(describe_cluster(topology, shards().size())));
  if (is("myid"))
    return answered(reply.text(redis_node_id(call, topology.own_peer(call.client.here))));
  if (is_subcommand(call.words, "keyslot", 3))
    return answered(reply.integer(slot_of(call.words[2])));
  return unknown_subcommand(call.words);
}

constexpr Command kClusterCommands[] = {{"cluster", -2, run_cluster}};

}  // namespace

Result<std::vector<service::GroupView>> read(Query& query, const service::ListGroups&) {
  Call& call = query.call;
  if (try_await_leader(call, call.service.observe_topology())) return Code::wait_timeout;
  if (auto member = check_membership(call, false); !member) return member.error();
  std::vector<service::GroupView> groups;
  for (const Shard& shard : list_shards(call.service, call.client.here)) {
    auto& [gateways, slots] = groups.emplace_back();
    for (const Peer& peer : shard.peers) gateways.push_back({peer.gateway.host, peer.gateway.port});
    for (const sharding::SlotRun& run : shard.runs) slots.emplace_back(run.first, run.last);
  }
  return groups;
}

Commands cluster_commands() { return kClusterCommands; }

}  // namespace casbook::gateway
