// What each command of `casbook groups` works with, and those commands.
#pragma once

#include <set>

#include "gateway/peers/etcd.h"
#include "gateway/peers/peer_link.h"
#include "protocol/audit.h"
#include "shared/exit_code.h"

namespace casbook::groups {

// For a group's leader to be found, and to answer.
constexpr std::chrono::seconds kPatience{5};
// For a question that only guards against a mistake, to a group that may well be away.
constexpr std::chrono::seconds kGlance{1};

struct Desk {
  gateway::Etcd& etcd;
  gateway::StoredLayout stored;  // as it was read
  cluster::Layout& layout;       // the same, or a new one; the link goes by it
  gateway::PeerLink& link;
  std::vector<std::string> operands;
  std::set<uint32_t> drained;
  std::chrono::milliseconds timeout;
  bool as_json;
  bool only_checks = false, accepts_differences = false;  // of admit
};

// Returns GroupHosts::hosts for these gateways. Errors: bad_argument.
Result<std::string> join_hosts(std::span<const std::string> words);
// Fills a layout that etcd has lost from the book of `group`, whose gateways it has already.
void restore_layout(cluster::Layout& layout, uint32_t group, const cluster::Description& book);
// Audits the groups of the desk's layout.
Result<cluster::ClusterAudit> take_audit(Desk& desk);

Result<cli::ExitCode> add_group(Desk& desk);
Result<cli::ExitCode> admit_groups(Desk& desk);
Result<cli::ExitCode> show_groups(Desk& desk);
Result<cli::ExitCode> plan_slots(Desk& desk);
Result<cli::ExitCode> apply_plan(Desk& desk);
Result<cli::ExitCode> show_routes(Desk& desk);
Result<cli::ExitCode> audit_groups(Desk& desk);

}  // namespace casbook::groups
