#include "groups/repair_report.h"

namespace casbook::groups {

namespace {

using Kind = sharding::Repair::Kind;

// The other group has recorded only its own posting.
const char* remark_on(const sharding::Repair& repair) {
  const book::Credit& credit = repair.half.credit;
  if (repair.kind != Kind::debit) return "";
  if (credit.refunded) return "a refund: it does not count against its payment";
  if (credit.payer_debit < credit.amount)
    return "it had several payers, and this one is charged for all of them";
  return credit.payer_debit != credit.amount ? "its other postings are lost" : "";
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
               {"remark", remark_on(repair)}});
  return line;
}

}  // namespace

void print_with_repairs(cli::Json summary, std::span<const sharding::Repair> repairs,
                        bool as_json) {
  cli::Json lines = cli::Json::array();
  for (const sharding::Repair& repair : repairs) lines.push_back(describe_repair(repair));
  summary["repairs"] = as_json ? lines : cli::Json(lines.size());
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
