// Implements `casbook groups audit`.
#include "protocol/audit.h"

#include "groups/command_context.h"
#include "protocol/admission.h"
#include "shared/output.h"

namespace casbook::groups {

Result<sharding::DeploymentAudit> take_audit(CommandContext& context) {
  // Report an unreachable group within seconds, rather than after the audit's whole timeout.
  if (auto there =
          sharding::ask_all(context.link, context.layout, sharding::Describe{}, kAnswerTimeout);
      !there)
    return there.error();
  return sharding::audit_deployment(context.link, context.layout, context.timeout);
}

Result<cli::ExitCode> audit_groups(CommandContext& context) {
  auto audit = take_audit(context);
  if (!audit) return audit.error();
  for (const auto& [group, book] : audit->books)
    if (std::string why = sharding::describe_exclusion(group, audit->books); !why.empty())
      audit->problems.push_back(std::move(why));
  constexpr uint64_t kNewestRecords = 200'000;
  const auto compared = sharding::compare_bookings(
      context.link, context.layout.cluster, *audit,
      context.compares_all ? UINT64_MAX : kNewestRecords, context.timeout);
  if (!compared) return compared.error();
  std::ranges::copy(compared->problems, std::back_inserter(audit->problems));
  cli::Json report{{"ok", audit->problems.empty()},
                   {"groups", context.layout.groups.size()},
                   {"accounts", audit->accounts},
                   {"crossings_open", audit->crossings_open},
                   {"crossings_compared", compared->payments},
                   {"problems", audit->problems}};
  cli::Json lines = cli::Json::array();
  for (const auto& [ledger, sum] : audit->ledgers) {
    const auto add = [&, &name = ledger, scale = std::min(sum.scale, kScaleMax)](
                         const cli::Json& group, Amount amount) {
      lines.push_back(
          {{"ledger", name}, {"group", group}, {"transit", format_amount(amount, scale)}});
    };
    for (const auto& [group, balance] : sum.transit) add(group, balance);
    add("under way", static_cast<Amount>(sum.under_way));
  }
  if (context.as_json) report["ledgers"] = lines;
  cli::print_object(report, context.as_json);
  if (!context.as_json && !lines.empty()) {
    cli::print("\n");
    cli::Table table({{"ledger"}, {"group"}, {"transit", cli::Align::right}}, false);
    for (const cli::Json& line : lines) table.add(line);
    table.finish();
  }
  return audit->problems.empty() ? cli::ExitCode::done : cli::ExitCode::refused;
}

}  // namespace casbook::groups
