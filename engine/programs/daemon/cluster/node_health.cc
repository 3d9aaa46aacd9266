#include "daemon/cluster/node_health.h"

#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kHealthEveryNs = 250 * base::kNsPerMs;
constexpr int64_t kLaggingNs = 10'000 * base::kNsPerMs;

void set_trouble(bool is_raised, const Trouble& trouble) {
  if (is_raised)
    raise_trouble(trouble);
  else
    clear_trouble(trouble.name, trouble.subject);
}

}  // namespace

NodeHealth::~NodeHealth() {
  for (const char* name :
       {"disk_stalled", "elections_paced", "not_a_member", "host_lagging", "node_lagging"})
    clear_troubles(name);
}

void NodeHealth::look(const replicate::Node& node, int64_t now_ns) {
  if (now_ns < next_ns_) return;
  next_ns_ = now_ns + kHealthEveryNs;
  set_trouble(node.is_disk_stalled(),
              {.name = "disk_stalled",
               .text = "this host's disk has synced nothing for 5 seconds, although entries are "
                       "waiting. Check the journal's disk (df, dmesg, iostat)"});
  set_trouble(node.is_pacing_elections(),
              {.name = "elections_paced",
               .severity = Severity::warn,
               .text = "the cluster has held too many elections, so this host waits for up to a "
                       "minute before it stands again. Look for restarts and packet loss"});
  check_membership(node);
  check_own_lag(node, now_ns);
  check_followers(node, now_ns);
}

void NodeHealth::check_membership(const replicate::Node& node) {
  const uint64_t self = config_.cluster.node;
  const raft::Configuration committed = node.consensus().last_committed_configuration();
  const bool is_member = node.rules().configuration().find(self) || committed.find(self);
  was_member_ |= is_member || node.rules().committed_configuration().find(self);
  const bool is_removed = was_member_ || !config_.cluster.is_joining;
  if (is_member)
    clear_trouble("not_a_member");
  else if (is_removed)
    raise_trouble({.name = "not_a_member",
                   .text = "this host was removed from the cluster, and receives no more records. "
                           "Stop its daemon"});
  else
    raise_trouble({.name = "not_a_member",
                   .severity = Severity::warn,
                   .text = "this host is not a member of the cluster, and receives no records. Run "
                           "`casbook cluster add` on the leader"});
}

void NodeHealth::check_own_lag(const replicate::Node& node, int64_t now_ns) {
  const auto leader = node.leader();
  const bool is_following = leader && leader->id != config_.cluster.node &&
                            node.standing() == replicate::Standing::following;
  if (!is_following || following_since_ns_ == 0) following_since_ns_ = now_ns;
  const int64_t patience_ns =
      std::max(kLaggingNs, 2 * std::chrono::nanoseconds(config_.cluster.election_timeout).count());
  set_trouble(now_ns - std::max(following_since_ns_, node.current_ns()) >= patience_ns,
              {.name = "host_lagging",
               .severity = Severity::warn,
               .text = "this host's book is more than 10 seconds behind the leader's, so its reads "
                       "are stale. Check its disk, its network and its subscribers"});
}

// A follower that is silent has its own trouble.
void NodeHealth::check_followers(const replicate::Node& node, int64_t now_ns) {
  auto before = std::exchange(goals_, {});
  const bool leads = node.rules().role() == raft::Role::leader;
  for (const replicate::Node::MemberState& member : node.nodes()) {
    if (!leads || member.id == config_.cluster.node || now_ns - member.heard_ns >= kLaggingNs / 2)
      continue;
    Goal goal = before[member.id];
    before.erase(member.id);
    if (member.synced_index >= goal.index) goal = {node.rules().commit_index(), now_ns};
    goals_[member.id] = goal;
    const std::string id = std::to_string(member.id);
    set_trouble(now_ns - goal.since_ns >= kLaggingNs,
                {.name = "node_lagging",
                 .subject = id,
                 .severity = Severity::warn,
                 .text = "node " + id +
                         " lacks entries that were committed more than 10 seconds ago. Run "
                         "`casbook health` on that host"});
  }
  for (const auto& gone : before) clear_trouble("node_lagging", std::to_string(gone.first));
}

}  // namespace casbook::daemon
