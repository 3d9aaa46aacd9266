#include "cli/cluster_json.h"

#include "arena/counters.h"
#include "cli/record_json.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

Json time_json(int64_t ms) { return ms ? Json(format_time(ms)) : Json(nullptr); }

Json nodes_json(const ClusterStatus& cluster) {
  Json list = Json::array();
  for (const NodeStatus& node : cluster.nodes)
    list.push_back({{"node", node.id},
                    {"self", node.is_self},
                    {"leader", node.is_leader},
                    {"role", node.role},
                    {"received", std::to_string(node.received.value)},
                    {"synced", std::to_string(node.synced.value)},
                    {"heard", time_json(node.heard_ms)}});
  return list;
}

Json network_json(const ClusterStatus& status) {
  return {{"datagram_bytes", status.datagram_bytes},
          {"unicast_fallback", status.unicast_fallback},
          CASBOOK_NETWORK_COUNTERS(CASBOOK_COUNTER_JSON)};
}

std::string leader_text(const ClusterStatus& cluster) {
  if (cluster.leader == 0) return "not known";
  return "node " + std::to_string(cluster.leader) + " at " + cluster.leader_address + ", term " +
         std::to_string(cluster.leader_term);
}

std::string progress_text(const ClusterStatus& cluster, const NodeStatus& node) {
  if (cluster.role != "leading" && !node.is_self && node.received.lsn() == 0)
    return "only the leader knows its progress";
  return "received lsn " + std::to_string(node.received.lsn()) + ", synced lsn " +
         std::to_string(node.synced.lsn());
}

std::string node_text(const ClusterStatus& cluster, const NodeStatus& node) {
  const std::string role = node.role == "voter" ? "" : node.role + ", ";
  return role + progress_text(cluster, node) +
         (node.heard_ms ? ", last heard " + format_time(node.heard_ms) : "") +
         (node.is_leader ? ", leads" : "") + (node.is_self ? ", this host" : "");
}

}  // namespace

Json cluster_json(const ClusterStatus& status) {
  if (!status.clustered) return nullptr;
  return {{"role", status.role},
          {"leads", status.leads},
          {"node", status.node},
          {"leader", status.leader},
          {"leader_address", status.leader_address},
          {"leader_term", std::to_string(status.leader_term)},
          {"quorum", std::to_string(status.quorum.value)},
          {"durable", std::to_string(status.durable.value)},
          {"lag", status.lag},
          {"stale_ms", status.staleness ? status.staleness->count() : 0},
          {"diverged", std::to_string(status.diverged.value)},
          {"digest", std::to_string(status.digest.value)},
          {"nodes", nodes_json(status)},
          {"network", network_json(status)},
          CASBOOK_NODE_COUNTERS(CASBOOK_COUNTER_JSON)};
}

void add_cluster_for_people(const ClusterStatus& cluster, Json& object) {
  if (!cluster.clustered) {
    object["cluster"] = "none: the book is on this host only";
    return;
  }
  object["cluster"] =
      "node " + std::to_string(cluster.node) + ", " + cluster.role +
      (cluster.role == "leading" && !cluster.leads ? ", not currently confirmed by a majority"
                                                   : "");
  object["leader"] = leader_text(cluster);
  if (cluster.staleness)
    object["stale"] = "reads may be " + std::to_string(cluster.staleness->count()) + " ms old";
  object["quorum"] =
      position_text(cluster.quorum) + ", " + std::to_string(cluster.lag) + " records behind";
  object["on_disks"] = position_text(cluster.durable);
  if (cluster.diverged.value != 0)
    object["diverged"] =
        "seen at " + position_text(cluster.diverged) +
        ": this host's book differs from the cluster's. See the event book_diverged";
  else if (cluster.digest.value != 0)
    object["compared"] = "up to " + position_text(cluster.digest);
  for (const NodeStatus& node : cluster.nodes)
    object["node_" + std::to_string(node.id)] = node_text(cluster, node);
}

}  // namespace casbook::cli
