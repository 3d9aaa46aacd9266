#include "files/reports/status_report.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>

#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/visible_text.h"
#include "files/matching/paid_before.h"
#include "files/plan/id_uses.h"
#include "support/notices.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr size_t kIsoIdCharactersMax = 35;
constexpr size_t kIsoDetailCharactersMax = 105;
constexpr const char* kIsoStatuses[] = {"ACSC", "PDNG", "RJCT"};  // by StatusReport::Status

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

const char* summarise_statuses(const std::array<uint64_t, 3>& counts) {
  const auto [paid, pending, rejected] = counts;
  if (paid > 0) return pending + rejected == 0 ? "ACSC" : "PART";
  return pending > 0 ? "PDNG" : "RJCT";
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

StatusReport::StatusReport(const Plan& plan, std::string path)
    : plan_(plan), path_(std::move(path)) {
  CASBOOK_ASSERT(expect_reportable(plan) && plan.form.transfer_names.bytes() > 0);
}

Error StatusReport::cannot_write() const {
  return base::error_of(Code::io_error,
                        "--status-report: cannot write " + path_ + ": " + std::strerror(errno));
}

Result<void> StatusReport::open() {
  file_.open(path_, std::ios::binary | std::ios::trunc);
  return file_ ? Result<void>() : cannot_write();
}

UnpaidSink StatusReport::collect_unpaid() {
  return [this](uint64_t place, const Step& step, const Error& why) {
    if (is_paid_before(step)) return;
    unpaid_.emplace(place, why);
    if (is_verdict_on_row(why.code)) rejected_.insert(place);
    if (why.code != Code::no_permission) return;
    if (const auto id = PaymentId::parse(step.rows[0].text(plan_.form.header).payment_id))
      denied_.emplace(place, *id);
  };
}

void StatusReport::look_up_denied(service::LedgerService& book) {
  if (denied_.empty()) return;
  std::vector<PaymentId> ids;
  ids.reserve(denied_.size());
  for (const auto& [place, id] : denied_) ids.push_back(id);
  const auto uses = find_id_uses(book, ids);
  if (!uses) return;
  auto use = uses->begin();
  for (const auto& [place, id] : denied_)
    if (*use++ == IdUse::unused) rejected_.insert(place);
}

StatusReport::Status StatusReport::find_status(uint64_t place) const {
  const auto unpaid = unpaid_.find(place);
  if (!is_settled_) return Status::pending;
  if (unpaid == unpaid_.end()) return Status::paid;
  return rejected_.contains(place) ? Status::rejected : Status::pending;
}

// Returns the counts of each batch.
Result<std::vector<StatusReport::StatusCounts>> StatusReport::count_statuses() const {
  std::vector<StatusCounts> counts;
  uint64_t place = 0, left_in_batch = 0;
  const auto read = read_steps(plan_, [&](const Step& step) -> Result<void> {
    for (size_t row = 0; row < step.rows.size(); ++row, --left_in_batch) {
      if (left_in_batch == 0) {
        left_in_batch = plan_.form.batches[counts.size()].transfers;
        counts.emplace_back();
      }
      ++counts.back()[static_cast<size_t>(find_status(place))];
    }
    ++place;
    return {};
  });
  if (!read) return read.error();
  return counts;
}

void StatusReport::put(const char* element, std::string_view text, size_t characters_max) {
  if (text.empty()) return;
  file_ << '<' << element << '>' << to_xml_text(text, characters_max) << "</" << element << '>';
}

void StatusReport::write_head(const StatusCounts& counts) {
  const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                             std::chrono::system_clock::now().time_since_epoch())
                             .count();
  file_ << "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
           "<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:pain.002.001.10\">\n"
           "<CstmrPmtStsRpt>\n<GrpHdr>";
  put("MsgId", "casbook-" + std::to_string(now_ms) + "-" + std::to_string(getpid()));
  put("CreDtTm", format_time(now_ms));
  file_ << "</GrpHdr>\n<OrgnlGrpInfAndSts>";
  put("OrgnlMsgId", plan_.form.batches[0].message_id);
  put("OrgnlMsgNmId", plan_.form.message_version);
  put("OrgnlNbOfTxs", std::to_string(plan_.rows));
  put("GrpSts", summarise_statuses(counts));
  file_ << "</OrgnlGrpInfAndSts>\n";
}

Result<void> StatusReport::write_transfer(uint64_t place, const PlannedRow& row,
                                          SpoolReader& names) {
  file_ << "<TxInfAndSts>";
  for (const char* element : {"OrgnlInstrId", "OrgnlEndToEndId"}) {
    const auto name = names.next();
    if (!name) return name.error();
    put(element, *name);
  }
  const Status status = find_status(place);
  put("TxSts", kIsoStatuses[static_cast<size_t>(status)]);
  if (const auto unpaid = unpaid_.find(place); unpaid != unpaid_.end()) {
    const Error& why = unpaid->second;
    file_ << "<StsRsnInf><Rsn>";
    put("Cd", find_iso_reason(why.code));
    file_ << "</Rsn>";
    put("AddtlInf", code_name(why.code));
    put("AddtlInf", restore_letters(why.detail), kIsoDetailCharactersMax);
    file_ << "</StsRsnInf>";
  }
  const std::string_view id = row.text(plan_.form.header).payment_id;
  if (status == Status::paid && row.reject == Code{} && id.size() <= kIsoIdCharactersMax)
    put("AcctSvcrRef", id);
  file_ << "</TxInfAndSts>\n";
  return {};
}

Result<void> StatusReport::write(bool is_settled) {
  CASBOOK_ASSERT(file_.is_open());
  is_settled_ = is_settled;
  const auto counts = count_statuses();
  if (!counts) return counts.error();
  StatusCounts all{};
  for (const StatusCounts& of_batch : *counts)
    std::ranges::transform(all, of_batch, all.begin(), std::plus());
  write_head(all);
  SpoolReader names(plan_.form.transfer_names.file(), 0, plan_.form.transfer_names.bytes());
  uint64_t place = 0, batches = 0, left_in_batch = 0;
  auto written = read_steps(plan_, [&](const Step& step) -> Result<void> {
    for (const PlannedRow& row : step.rows) {
      if (left_in_batch == 0) {
        const PainBatch& batch = plan_.form.batches[batches];
        left_in_batch = batch.transfers;
        file_ << "<OrgnlPmtInfAndSts>";
        put("OrgnlPmtInfId", batch.id.empty() ? "NOTPROVIDED" : batch.id);
        put("PmtInfSts", summarise_statuses((*counts)[batches++]));
        file_ << '\n';
      }
      if (auto done = write_transfer(place, row, names); !done) return done;
      if (--left_in_batch == 0) file_ << "</OrgnlPmtInfAndSts>\n";
    }
    ++place;
    return {};
  });
  if (!written) return written;
  file_ << "</CstmrPmtStsRpt>\n</Document>\n";
  file_.close();
  return file_ ? Result<void>() : cannot_write();
}

}  // namespace casbook::files
