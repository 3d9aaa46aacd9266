#include "groups/repair_report.h"

namespace casbook::groups {

namespace {

using Kind = sharding::Repair::Kind;

// Under release 0.3, the other group has recorded only its own posting.
const char* explain_unbooked(const book::Credit& credit) {
  if (credit.refunded) return "it is a refund";
  if (credit.payer_debit < credit.amount) return "it had several payers";
  if (credit.payer_debit > credit.amount) return "it had further postings";
  return "it is a capture, or had further postings";
}

cli::Json describe_repair(const sharding::Repair& repair) {
  constexpr const char* kActions[] = {"debit", "credit", "capture", "release"};
  cli::Json line{{"group", repair.group},
                 {"action", kActions[static_cast<size_t>(repair.kind)]},
                 {"other_group", repair.peer}};
  if (repair.kind == Kind::release) {
    line["payment"] = repair.open.payment.value_or(ExternalId{}).text();
    return line;
  }
  const book::Credit& credit = repair.half.credit;
  line.update({{"payment", credit.id.text()},
               {"payer", credit.payer.value_or(ExternalId{}).text()},
               {"payee", credit.payee.text()},
               {"amount", format_amount(credit.amount, std::min(credit.scale, kScaleMax))},
               {"ledger", credit.ledger},
               {"remark", ""}});
  return line;
}

}  // namespace

void print_with_repairs(cli::Json summary, const sharding::RepairPlan& plan, bool as_json) {
  cli::Json lines = cli::Json::array();
  for (const sharding::Repair& repair : plan.repairs) lines.push_back(describe_repair(repair));
  cli::Json unbooked = cli::Json::array();
  for (const sharding::Repair& repair : plan.unbooked) {
    unbooked.push_back(describe_repair(repair));
    unbooked.back()["action"] = "none";
    unbooked.back()["remark"] = explain_unbooked(repair.half.credit);
  }
  summary["repairs"] = as_json ? lines : cli::Json(lines.size());
  summary["unbooked"] = as_json ? unbooked : cli::Json(unbooked.size());
  lines.insert(lines.end(), unbooked.begin(), unbooked.end());
  cli::print_object(summary, as_json);
  if (as_json || lines.empty()) return;
  cli::print("\n");
  cli::Table table({{"group", cli::Align::right},
                    {"action"},
                    {"payment"},
                    {"payer"},
                    {"payee"},
                    {"amount", cli::Align::right},
                    {"ledger"},
                    {"remark", cli::Align::left, ""}},
                   false);
  for (const cli::Json& line : lines) table.add(line);
  table.finish();
}

}  // namespace casbook::groups
