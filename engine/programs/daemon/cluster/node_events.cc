#include "daemon/cluster/node_events.h"

#include <utility>

#include "daemon/cluster/member_commands.h"
#include "log/divergence_advice.h"
#include "support/event_log.h"
#include "support/service_manager.h"

namespace casbook::daemon {

using replicate::Standing;

namespace {

void log_quarantine(const replicate::Quarantine& quarantine, const HostedArena& arena) {
  if (quarantine.error)
    return log_event(Severity::error, "book_quarantined",
                     {{"error", quarantine.error->message()}, {"hint", log::kDivergenceAdvice}});
  if (!quarantine.divergence)
    return log_event(Severity::error, "book_quarantined",
                     {{"by", "an operator or an attached process"}});
  const replicate::Divergence& divergence = *quarantine.divergence;
  log_event(Severity::error, "book_diverged",
            {{"position", divergence.position.value},
             {"index", divergence.index},
             {"where", arena.where(divergence)},
             {"majority", quarantine.is_of_majority ? "yes" : "no"},
             {"hint", log::kDivergenceAdvice}});
}

}  // namespace

void NodeEvents::look(const replicate::Node& node, HostedArena& arena) {
  if (node.standing() != standing_ || node.rules().role() != role_) tell_role(node);
  if (node.book().quarantine())
    tell_quarantine(node, arena);
  else
    is_quarantined_ = false;
  tell_members(node);
  standing_ = node.standing(), role_ = node.rules().role();
}

void NodeEvents::look_for_service(const replicate::Node& node) {
  const auto leader = node.leader();
  const bool is_led = node.rules().role() == raft::Role::leader
                          ? node.standing() == Standing::leading
                          : leader && node.standing() == Standing::following;
  if (is_serving_ || !is_led) return;
  is_serving_ = true;
  notify_status("serving");
  log_event(Severity::info, "serving",
            {{"book", config_.book},
             {"term", node.rules().term()},
             {"leader", leader ? leader->id : config_.cluster.node}});
}

void NodeEvents::tell_role(const replicate::Node& node) const {
  static constexpr const char* kStandings[] = {"following", "promoting", "leading", "sealed",
                                               "quarantined"};
  static constexpr const char* kRoles[] = {"follower", "candidate", "leader"};
  const auto leader = node.leader();
  log_event(Severity::info, "role",
            {{"role", kRoles[static_cast<int>(node.rules().role())]},
             {"book", kStandings[static_cast<int>(node.standing())]},
             {"term", node.rules().term()},
             {"leader", leader ? leader->id : 0}});
}

void NodeEvents::tell_members(const replicate::Node& node) {
  if (configuration_version_ == node.rules().configuration_version()) return;
  configuration_version_ = node.rules().configuration_version();
  const raft::Configuration& all = node.rules().committed_configuration();
  if (all == members_) return;
  const uint64_t self = config_.cluster.node;
  const bool was_one = members_.find(self);
  members_ = all;
  log_event(Severity::info, "members", {{"members", text_of(all)}});
  if (was_one && !all.find(self))
    log_event(
        Severity::warn, "removed",
        {{"node", self}, {"hint", "this node was removed from the cluster. Stop its daemon"}});
}

// Once that it is so, and once that nothing more is expected of the book.
void NodeEvents::tell_quarantine(const replicate::Node& node, HostedArena& arena) {
  if (!std::exchange(is_quarantined_, true)) log_quarantine(*node.book().quarantine(), arena);
  if (node.standing() == Standing::quarantined && standing_ != Standing::quarantined)
    arena.tell_journal(arena::JournalState::failed, Code::quarantined);
}

}  // namespace casbook::daemon
