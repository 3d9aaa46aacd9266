#include "daemon/cluster/node_figures.h"

#include "arena/counters.h"
#include "base/clock.h"
#include "daemon/metrics/page_context.h"

namespace casbook::daemon {

namespace {

uint64_t number_of(std::optional<raft::ServerRole> role) {
  using arena::MemberRole;
  if (!role) return static_cast<uint64_t>(MemberRole::none);
  switch (*role) {
    case raft::ServerRole::voter:
      return static_cast<uint64_t>(MemberRole::voter);
    case raft::ServerRole::standby:
      return static_cast<uint64_t>(MemberRole::standby);
    case raft::ServerRole::joining:
      return static_cast<uint64_t>(MemberRole::joining);
  }
  return static_cast<uint64_t>(MemberRole::none);
}

}  // namespace

void publish_figures(const replicate::Node& node, raft::Log& log, const HostedArena::Lines& lines) {
  if (!lines.replication) return;
  arena::ReplicationLines& to = *lines.replication;
  const int64_t now_ns = base::monotonic_ns();
  const auto now_ms = base::wall_clock_ms();
  uint32_t line = 0;
  uint64_t roles = 0;
  for (const auto& from : node.nodes()) {
    if (line == arena::kNodesMax) break;
    roles |= number_of(from.role) << 4 * line;
    arena::NodeLine& at = to.nodes[line++];
    at.id.store_relaxed(from.id);
    at.received.store_relaxed(from.received_index ? log.position_at(from.received_index).value : 0);
    at.synced.store_relaxed(from.synced_index ? log.position_at(from.synced_index).value : 0);
    const int64_t silent_ms = (now_ns - from.heard_ns) / 1'000'000;
    at.heard_ms.store_relaxed(from.heard_ns ? static_cast<uint64_t>(now_ms - silent_ms) : 0);
  }
  for (; line < arena::kNodesMax; ++line) to.nodes[line].id.store_relaxed(0);
  to.member_roles.store_relaxed(roles);
#define CASBOOK_OF_NODE(name, ...) to.name.store_relaxed(node.counts().name);
#define CASBOOK_OF_NETWORK(name, ...) to.name.store_relaxed(node.transport().counts().name);
  CASBOOK_NODE_COUNTERS(CASBOOK_OF_NODE)
  CASBOOK_NETWORK_COUNTERS(CASBOOK_OF_NETWORK)
  to.datagram_bytes.store_relaxed(node.transport().datagram_bytes());
  to.unicast_fallback.store_relaxed(node.transport().is_falling_back() ? 1 : 0);
  to.digest_position.store_relaxed(node.counts().digest_position.value);
  const auto written = log.appender().counts();
  lines.journal->entries.store_relaxed(written.entries);
  lines.journal->bytes_written.store_relaxed(written.bytes);
}

void publish_currency(const replicate::Node& node, const ClusterConfig& cluster,
                      arena::ForwardingLines& lines) {
  publish_cluster_id(cluster.id);
  if (node.current_ns() != 0) {
    const int64_t lag_ms = (base::monotonic_ns() - node.current_ns()) / base::kNsPerMs;
    lines.current_ms.store_relaxed(static_cast<uint64_t>(base::wall_clock_ms() - lag_ms));
  }
}

}  // namespace casbook::daemon
