// casbook groups remove. It may be run again at any step, as long as the group is still up.
#include <thread>

#include "groups/command_context.h"
#include "protocol/inheritance.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

// Returns why another group could still send a payment to the group, or an empty text.
std::string find_dependence(const sharding::DeploymentAudit& audit, uint32_t group) {
  for (const auto& [other, book] : audit.books)
    if (std::ranges::count(book.runs, group, &sharding::SlotRun::group) != 0)
      return "group " + std::to_string(other) + " has not learnt yet that the slots have moved";
  for (const auto& [source, report] : audit.transits)
    for (const sharding::CrossingLine& open : report.open)
      if (source == group || open.peer == group || sharding::is_redirected(audit, source, open))
        return "payment " + open.id + " is unfinished";
  return {};
}

// A difference that an admission has accepted stays for ever, so it must not prevent all removals.
Result<void> check_problems(const sharding::DeploymentAudit& audit, bool accepts_differences) {
  for (const std::string& problem : audit.problems) {
    const bool is_difference = audit.differences.contains(problem);
    if (is_difference && accepts_differences) continue;
    return base::error_of(Code::damaged,
                          "the audit has found a problem: " + problem +
                              (is_difference ? ". To continue, pass --accept-differences" : ""));
  }
  return {};
}

Result<sharding::DeploymentAudit> audit_when_independent(CommandContext& context, uint32_t group) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  // The second audit sees each crossing that a group has begun before it knew the new owners.
  for (uint32_t quiet_audits = 0;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    auto audit = take_audit(context);
    if (!audit) return audit;
    if (std::ranges::count(sharding::find_owners(audit->books), group) != 0 ||
        std::ranges::count(context.layout.owners, group) != 0)
      return base::bad_argument("group " + std::to_string(group) +
                                " has slots. Run casbook groups apply --drain " +
                                std::to_string(group) + " first");
    if (auto sound = check_problems(*audit, context.accepts_differences); !sound)
      return sound.error();
    const std::string dependence = find_dependence(*audit, group);
    quiet_audits = dependence.empty() ? quiet_audits + 1 : 0;
    if (quiet_audits == 2) return audit;
    if (!dependence.empty() && std::chrono::steady_clock::now() > deadline)
      return base::error_of(Code::wait_timeout, dependence);
  }
}

// The heir must keep the history as safely as any group does.
uint32_t choose_heir(const Books& books, uint32_t group) {
  const auto rank = [&](const Books::value_type& one) {
    return std::pair(one.first != group, one.second.terms.is_replicated);
  };
  return std::ranges::max_element(books, {}, rank)->first;
}

// The timeout applies to each page, because the copy takes as long as the history is large.
Result<void> transfer_history(const CommandContext& context, sharding::HistoryTransfer& transfer) {
  for (auto deadline = std::chrono::steady_clock::now() + context.timeout;;) {
    const Result<bool> is_done = transfer.advance(context.timeout);
    if (is_done && *is_done) return {};
    if (is_done) deadline = std::chrono::steady_clock::now() + context.timeout;
    if (is_done) continue;
    const Code code = is_done.error().code;
    if (code == Code::bad_argument || code == Code::damaged ||
        std::chrono::steady_clock::now() > deadline)
      return is_done.error();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

}  // namespace

// A book without slots has no money, so its transit accounts are zero and leave the sum as it is.
Result<cli::ExitCode> remove_group(CommandContext& context) {
  sharding::Layout& layout = context.layout;
  const auto group = parse_integer<uint32_t>(context.operands.at(0));
  if (!group || context.operands.size() != 1 || !layout.groups.contains(*group))
    return bad_word("group", "the number of one existing group", context.operands[0]);
  const auto audit = audit_when_independent(context, *group);
  if (!audit) return audit.error();
  // An interrupted run may have told some groups already, which it does only after the copy.
  uint32_t told_heir = 0;
  for (const auto& [other, book] : audit->books)
    if (book.groups.contains(*group)) told_heir = std::max(told_heir, book.groups.at(*group).heir);
  const uint32_t heir = told_heir != 0 ? told_heir : choose_heir(audit->books, *group);
  sharding::HistoryTransfer transfer(context.link, layout.cluster, *group, heir);

  if (auto copied = told_heir != 0 ? Result<void>() : transfer_history(context, transfer); !copied)
    return copied.error();
  const auto stored = context.etcd.read();
  if (!stored) return stored.error();
  if (stored->changed != context.stored.changed)
    return base::error_of(Code::undone, "the layout has changed meanwhile. Run the command again");
  const book::GroupHosts hosts = layout.groups.at(*group);
  catch_up(layout, audit->books);
  layout.groups[*group] = hosts;
  ++layout.revision;
  const sharding::Admit news{{{*group, {"", layout.revision, heir}}}, {{*group, layout.revision}}};
  if (auto told = sharding::ask_all(context.link, layout, news, kAnswerTimeout); !told)
    return told.error();
  layout.groups.erase(*group);
  if (auto written = context.etcd.write(layout, context.stored); !written) return written.error();
  cli::print_object({{"removed", *group},
                     {"revision", layout.revision},
                     {"heir", heir},
                     {"missing_records", transfer.count_missing_records()}},
                    context.as_json);
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
