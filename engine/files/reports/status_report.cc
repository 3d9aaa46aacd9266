#include "files/reports/status_report.h"

#include <algorithm>

#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/visible_text.h"
#include "book/ids/retry_id.h"
#include "files/plan/id_uses.h"
#include "support/notices.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr size_t kIsoIdCharactersMax = 35;
constexpr size_t kIsoDetailCharactersMax = 105;

// From the external code set of status reasons. NARR refers the reader to the text.
const char* find_iso_reason(Code code) {
  switch (code) {
    case Code::account_missing:
    case Code::payee_missing:
      return "AC01";
    case Code::account_closed:
      return "AC04";
    case Code::account_frozen:
      return "AC06";
    case Code::no_permission:
      return "AG01";
    case Code::ledger_missing:
    case Code::ledger_mismatch:
      return "AM03";
    case Code::insufficient_available:
      return "AM04";
    case Code::payment_conflict:
      return "AM05";
    default:
      return "NARR";
  }
}

// An order of the present version is superseded if another payment has its ID. That may be its own.
const char* summarise_statuses(std::span<const Order> orders, bool is_settled) {
  const auto count = [&](Status status) {
    return std::ranges::count(orders, status,
                              [](const Order& order) { return order.state.status; });
  };
  if (!is_settled) return "PDNG";
  if (const auto paid = count(Status::paid); paid > 0)
    return paid == std::ssize(orders) ? "ACSC" : "PART";
  return count(Status::rejected) == std::ssize(orders) ? "RJCT" : "PDNG";
}

std::string to_xml_text(std::string_view text, size_t characters_max) {
  std::string escaped;
  size_t characters = 0;
  for (const char c : base::visible(text)) {
    if ((c & 0xc0) != 0x80 && ++characters > characters_max) break;
    if (c == '&')
      escaped += "&amp;";
    else if (c == '<')
      escaped += "&lt;";
    else if (c == '>')
      escaped += "&gt;";
    else
      escaped += c;
  }
  return escaped;
}

}  // namespace

Result<void> expect_reportable(const Plan& plan) {
  const std::vector<PainBatch>& batches = plan.form.batches;
  if (!batches.empty() && std::ranges::count(batches, batches[0].message_id,
                                             &PainBatch::message_id) == std::ssize(batches))
    return {};
  return base::bad_argument(
      "--status-report: expected FILE to be one pain.001 message with transfers. This run paid "
      "nothing");
}

void look_up_denied(RecordedFile& message, client::CommandBook& book) {
  std::vector<OrderState*> denied;
  std::vector<PaymentId> ids;
  for (Order& order : message.orders) {
    if (order.state.status != Status::waiting || order.state.reason != Code::no_permission)
      continue;
    const auto id = PaymentId::parse(order.step().rows[0].own_id(message.entry.header));
    if (!id) continue;
    denied.push_back(&order.state);
    ids.push_back(*id);
  }
  const auto uses = find_id_uses(book, ids);
  for (size_t i = 0; uses && i < denied.size(); ++i)
    if ((*uses)[i] == IdUse::unused) denied[i]->status = Status::rejected;
}

std::string find_payment_id(const FileHeader& header, const PlannedRow& row,
                            const OrderState& state) {
  const auto id = state.is_retried ? PaymentId::parse(row.own_id(header)) : Code::payment_missing;
  return id ? book::make_retry_id(*id).value.text() : std::string(row.own_id(header));
}

void StatusReport::put(const std::string& element, std::string_view text, size_t characters_max) {
  if (!text.empty())
    file_.write("<" + element + ">" + to_xml_text(text, characters_max) + "</" + element + ">");
}

void StatusReport::write_head(const FileEntry& message, const char* status) {
  const int64_t now_ms = base::wall_clock_ms();
  file_.write(
      "<Document "
      "xmlns=\"urn:iso:std:iso:20022:tech:xsd:pain.002.001.10\">\n<CstmrPmtStsRpt>\n<GrpHdr>");
  put("MsgId", "casbook-" + std::to_string(now_ms) + "-" + std::to_string(getpid()));
  put("CreDtTm", format_time(now_ms));
  file_.write("</GrpHdr>\n<OrgnlGrpInfAndSts>");
  put("OrgnlMsgId", message.name);
  put("OrgnlMsgNmId", message.message_version);
  put("OrgnlNbOfTxs", std::to_string(message.rows));
  put("GrpSts", status);
  file_.write("</OrgnlGrpInfAndSts>\n");
}

void StatusReport::write_transfer(const FileHeader& header, const Order& order,
                                  std::string_view status) {
  const PlannedRow row = std::move(order.step().rows[0]);
  file_.write("<TxInfAndSts>");
  put("OrgnlInstrId", row.names.instruction);
  put("OrgnlEndToEndId", row.names.end_to_end);
  put("TxSts", status);
  if (order.state.reason != Code{} && !order.state.is_contested()) {
    file_.write("<StsRsnInf><Rsn>");
    put("Cd", find_iso_reason(order.state.reason));
    file_.write("</Rsn>");
    put("AddtlInf", code_name(order.state.reason));
    put("AddtlInf", restore_letters(order.state.detail), kIsoDetailCharactersMax);
    file_.write("</StsRsnInf>");
  }
  const std::string id = find_payment_id(header, row, order.state);
  if (status == "ACSC" && id.size() <= kIsoIdCharactersMax) put("AcctSvcrRef", id);
  file_.write("</TxInfAndSts>\n");
}

Result<void> StatusReport::write(const RecordedFile& message, bool is_settled) {
  CASBOOK_ASSERT(file_.is_open() && message.entry.kind == FileKind::message);
  auto rest = std::span(message.orders).first(std::min(message.entry.rows, message.orders.size()));
  write_head(message.entry, summarise_statuses(rest, is_settled));
  while (!rest.empty()) {
    const std::string name = rest[0].step().rows[0].names.batch;
    const auto is_of_batch = [&](const Order& order) {
      return order.step().rows[0].names.batch == name;
    };
    const std::span batch(rest.begin(), std::ranges::find_if_not(rest, is_of_batch));
    file_.write("<OrgnlPmtInfAndSts>");
    put("OrgnlPmtInfId", name.empty() ? "NOTPROVIDED" : name);
    put("PmtInfSts", summarise_statuses(batch, is_settled));
    file_.write("\n");
    for (const Order& order : batch)
      write_transfer(message.entry.header, order, summarise_statuses({&order, 1}, is_settled));
    file_.write("</OrgnlPmtInfAndSts>\n");
    rest = rest.subspan(batch.size());
  }
  file_.write("</CstmrPmtStsRpt>\n</Document>\n");
  const auto published = file_.publish(true);
  return published ? Result<void>() : published.error();
}

}  // namespace casbook::files
