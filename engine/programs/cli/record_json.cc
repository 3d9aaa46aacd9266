#include "cli/record_json.h"

#include <ranges>

#include "cli/payment_json.h"
#include "support/time_text.h"

namespace casbook::cli {

std::string position_text(Position position) {
  return std::to_string(position.value) + " (term " + std::to_string(position.term()) + ", lsn " +
         std::to_string(position.lsn()) + ")";
}

JsonText record_json(const LogRecord& record, service::PaymentDescriber& names) {
  const auto describe = [&](const PaymentInfo& payment) {
    return payment_json<JsonText>(names.describe(payment));
  };
  const auto token_of = [](const Lease& guard) { return std::to_string(guard.token.value); };
  JsonText object;
  object["position"] = std::to_string(record.position.value);
  object["time"] = format_time(record.time_ms);
  object["kind"] = record_kind_name(record.kind);
  if (record.payment.record_held) object["payment"] = describe(record.payment);
  if (!record.linked.empty()) object["payments"] = record.linked | std::views::transform(describe);
  if (!api::payments_of(record).empty())
    object["guard_tokens"] = record.guards | std::views::transform(token_of);
  if (record.account != Account{}) object["account"] = names.find_party(record.account).id;
  if (!record.name.empty()) object["lease"] = record.name;
  if (!record.value.empty()) object["value"] = record.value;
  return object;
}

std::string record_text(const LogRecord& record, service::PaymentDescriber& names) {
  std::string text = std::to_string(record.position.value) + "  " + format_time(record.time_ms) +
                     "  " + record_kind_name(record.kind);
  for (const PaymentInfo& payment : api::payments_of(record)) {
    text += "  " + payment.id.value.text();
    if (!payment.executed) text += std::string("  ") + code_name(payment.refusal);
    text += "  " + postings_text(names.describe(payment).view);
    if (payment.related != PaymentId{})
      text += std::string("  ") + payment_kind_name(payment.kind) + " of " +
              payment.related.value.text();
    if (!payment.reference().empty()) text.append("  \"").append(payment.reference()) += '"';
    if (!payment.user().empty()) text.append("  by ").append(payment.user());
  }
  for (const Lease& guard : record.guards) text += "  token " + std::to_string(guard.token.value);
  if (record.account != Account{}) text += "  " + names.find_party(record.account).id;
  if (!record.name.empty()) text += "  " + record.name;
  return plain_text(text) + "\n";
}

}  // namespace casbook::cli
