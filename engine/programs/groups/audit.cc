// casbook groups audit.
#include "protocol/audit.h"

#include "groups/desk.h"
#include "protocol/admission.h"
#include "shared/output.h"

namespace casbook::groups {

Result<cluster::ClusterAudit> take_audit(Desk& desk) {
  // A group that is away is said in seconds, not after the whole time.
  if (auto there = cluster::ask_all(desk.link, desk.layout, cluster::Describe{}, kPatience); !there)
    return there.error();
  return cluster::audit_cluster(desk.link, desk.layout, desk.timeout);
}

Result<cli::ExitCode> audit_groups(Desk& desk) {
  auto audit = take_audit(desk);
  if (!audit) return audit.error();
  for (const auto& [group, book] : audit->books)
    if (std::string why = cluster::describe_exclusion(group, audit->books); !why.empty())
      audit->problems.push_back(std::move(why));
  cli::Json report{{"ok", audit->problems.empty()},
                   {"groups", desk.layout.groups.size()},
                   {"accounts", audit->accounts},
                   {"crossings_open", audit->crossings_open},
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
  if (desk.as_json) report["ledgers"] = lines;
  cli::print_object(report, desk.as_json);
  if (!desk.as_json && !lines.empty()) {
    cli::print("\n");
    cli::Table table({{"ledger"}, {"group"}, {"transit", cli::Align::right}}, false);
    for (const cli::Json& line : lines) table.add(line);
    table.finish();
  }
  return audit->problems.empty() ? cli::ExitCode::done : cli::ExitCode::refused;
}

}  // namespace casbook::groups
