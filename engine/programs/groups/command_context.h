// The subcommands of `casbook groups` and their shared context.
#pragma once

#include <set>

#include "gateway/peers/etcd.h"
#include "gateway/peers/peer_link.h"
#include "protocol/audit.h"
#include "shared/exit_code.h"

namespace casbook::groups {

// The time allowed for finding a group's leader and getting its answer.
constexpr std::chrono::seconds kAnswerTimeout{5};
// The timeout of a precautionary check with a group that may well be unreachable.
constexpr std::chrono::seconds kShortAnswerTimeout{1};

struct CommandContext {
  gateway::Etcd& etcd;
  gateway::StoredLayout stored;  // as read from etcd
  sharding::Layout& layout;      // the working copy, by which `link` finds the groups
  gateway::PeerLink& link;
  std::vector<std::string> operands;
  std::set<uint32_t> drained;
  std::chrono::milliseconds timeout;
  bool as_json;
  bool only_checks = false, accepts_differences = false;  // of admit, reconcile and remove
  gateway::PeerAccess access{};                           // for further links
  std::string assumed{};                                  // of end: paid, refused, or empty
  bool compares_all = false;                              // of audit
  std::optional<std::string> payer{};                     // of end
};

// Returns GroupHosts::hosts for these gateways. Errors: bad_argument.
Result<std::string> join_hosts(std::span<const std::string> words);
// Fills a layout that etcd has lost from the book of `group`, whose gateways it has already.
void restore_layout(sharding::Layout& layout, uint32_t group, const sharding::Description& book);
using Books = std::map<uint32_t, sharding::Description>;
// Returns the books of the layout's groups that answer soon.
Books describe_reachable(CommandContext& context);
// Adds to the layout any changes that the books have and etcd lacks, as after a restore of etcd.
void catch_up(sharding::Layout& layout, const Books& books);
// Returns each slot's owner by the latest report of any book.
std::vector<uint32_t> merge_owners(const Books& books);
Result<sharding::DeploymentAudit> take_audit(CommandContext& context);

Result<cli::ExitCode> add_group(CommandContext& context);
Result<cli::ExitCode> admit_groups(CommandContext& context);
Result<cli::ExitCode> reconcile_groups(CommandContext& context);
Result<cli::ExitCode> back_up_groups(CommandContext& context);
Result<cli::ExitCode> restore_groups(CommandContext& context);
Result<cli::ExitCode> end_payment(CommandContext& context);
Result<cli::ExitCode> remove_group(CommandContext& context);
Result<cli::ExitCode> skip_group(CommandContext& context);
Result<cli::ExitCode> cancel_moves(CommandContext& context);
Result<cli::ExitCode> show_groups(CommandContext& context);
Result<cli::ExitCode> plan_slots(CommandContext& context);
Result<cli::ExitCode> apply_plan(CommandContext& context);
Result<cli::ExitCode> show_routes(CommandContext& context);
Result<cli::ExitCode> audit_groups(CommandContext& context);

}  // namespace casbook::groups
