#include "files/plan/apply_rows.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/regional_formats.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

// In the detail of a rejects file, either text keeps the row from being paid. Earlier releases
// wrote the second one.
constexpr std::string_view kCutRow =
    "the file ends in this row without a newline and may be truncated. If the row is complete, add "
    "a newline after it, or clear this cell in the rejects file";
constexpr std::string_view kOlderCutRow =
    "the file ends in this row and may be cut; if the row is whole, put a line end behind it (in "
    "the rejects file: empty this cell)";
constexpr size_t kDetailColumn = 3;

std::string explain_missing_ledger(std::string_view name) {
  if (name.empty()) return "the row names no ledger (currency). If it is a totals row, delete it";
  return "the book has no ledger " + base::quoted(name);
}

bool is_free_text(const FileHeader& header, size_t place) {
  return place < header.columns.size() &&
         (!header.columns[place].part || header.columns[place].part == &OrderText::reference);
}

}  // namespace

RowEnd RowJudge::judge_end(const CsvRecord& record) {
  if (record.has_line_end) {
    last_row_.learn(record);
    return record.fields.size() < header_.count_named() ? RowEnd::cut : RowEnd::complete;
  }
  const RowEnd end = last_row_.judge(record, marks_.find_known_mark());
  if (end == RowEnd::doubtful) plan_.doubtful_end = last_row_.describe(record);
  return end;
}

// Accepts trailing empty fields up to the width of the header or the first row. A stray separator,
// as in 1,480.25, can also push an empty last field out, so the last named column must not be one
// that may be empty.
bool RowJudge::has_right_width(const CsvRecord& record) {
  const size_t width = record.fields.size(), named = header_.count_named();
  if (first_width_ == 0) first_width_ = width;
  if (width <= named) return width == named;
  for (size_t i = named; i < width; ++i)
    if (!trim_blanks(record.fields[i]).empty()) return false;
  if (width == header_.columns.size()) return true;
  const size_t ledger = header_.find(&OrderText::ledger);
  if (ledger + 1 == named) return true;
  // A valid ledger name shows that the columns before it have not shifted.
  const auto is_safe = [&](OrderPart part) {
    return header_.find(part) < ledger || header_.find(part) + 1 == named;
  };
  return width == first_width_ && is_safe(&OrderText::amount) && is_safe(&OrderText::payment_id) &&
         is_safe(&OrderText::debit_account) && is_safe(&OrderText::credit_account);
}

Result<void> RowJudge::check_fields(const CsvRecord& record) {
  if (!std::exchange(has_seen_row_, true) && has_batch_ids(header_)) batch_ids_.emplace(header_);
  const bool is_cut = judge_end(record) == RowEnd::cut;
  plan_.cut_line = is_cut ? record.line : 0;  // stays when no row follows
  const bool was_cut =
      header_.is_of_rejects && record.fields.size() > kDetailColumn &&
      (record.fields[kDetailColumn] == kCutRow || record.fields[kDetailColumn] == kOlderCutRow);
  if ((is_cut && !record.has_line_end) || was_cut) return base::bad_argument(std::string(kCutRow));
  if (record.problem) return base::bad_argument(record.problem);
  for (const size_t place : record.stray_quotes)
    if (!is_free_text(header_, place))
      return base::bad_argument("an unquoted field contains a quotation mark");
  if (has_right_width(record)) return {};
  return base::bad_argument("expected " + std::to_string(header_.count_named() - header_.supplied) +
                            " fields, got " +
                            std::to_string(record.fields.size() - header_.supplied));
}

std::optional<PaymentInfo> RowJudge::find_answer(const PaymentId& id) {
  const auto answer = book_.lookup(id);
  if (answer.is_unknown()) lookups_ = answer.error();
  return answer.is_found() ? std::optional(*answer) : std::nullopt;
}

// A payment that the book has under another reading of the same bytes must not be paid again.
void RowJudge::take_stored_readings(PlannedRow& row) {
  if (!plan_.form.code_page || !header_.has(&OrderText::amount)) return;
  for (const OrderPart part :
       {&OrderText::payment_id, &OrderText::debit_account, &OrderText::credit_account}) {
    const auto is_stored = [&](const std::string& text) {
      const auto id = ExternalId::parse(text);
      if (!id) return false;
      return part == &OrderText::payment_id ? find_answer({*id}).has_value()
                                            : static_cast<bool>(book_.find_account({*id}));
    };
    std::string& field = row.fields[header_.find(part)];
    if (std::ranges::all_of(field, [](unsigned char c) { return c < 0x80; }) || is_stored(field))
      continue;
    auto readings = plan_.form.code_page->list_other_readings(field);
    // With an explicit encoding, another decoding of the name would be a different account.
    if (part != &OrderText::payment_id && !options_.encoding.empty()) readings.resize(1);
    if (const auto stored = std::ranges::find_if(readings, is_stored); stored != readings.end())
      field = *stored;
  }
}

void RowJudge::settle_amount(PlannedRow& row) {
  if (const size_t place = header_.find(&OrderText::amount); place < row.fields.size())
    marks_.settle(row.fields[place], header_.text_of(row.fields).ledger, row.line);
}

Result<void> RowJudge::read_amount(const OrderText& text, PlannedRow& row) {
  LedgerRows& sums = plan_.in_ledger[row.ledger];
  const uint32_t scale = plan_.ledgers[row.ledger].scale;
  ++sums.rows;
  if (!text.payment_options.empty() && text.amount == "all") {
    row.amount = text.amount;
    return {};
  }
  auto plain = read_settled_amount(text.amount, text.ledger, scale);
  if (!plain) return plain.error();
  row.amount = std::move(*plain);
  const auto amount = parse_amount(row.amount, scale);
  const bool is_other_side = !text.postings.empty() && text.debit_account.empty();
  if (amount && !is_other_side && __builtin_add_overflow(sums.total, *amount, &sums.total))
    sums.total = INT64_MAX;
  return {};
}

// A date that needed --dates is written to the rejects file in its parsed form.
Result<std::string> RowJudge::read_time(OrderPart part, PlannedRow& row) const {
  if (!header_.has(part)) return std::string();
  std::string& field = row.fields[header_.find(part)];
  if (part == &OrderText::time && header_.date_beside_time && trim_blanks(field).find(':') <= 2)
    field = std::string(trim_blanks(row.fields[*header_.date_beside_time]))
                .append(" ")
                .append(trim_blanks(field));
  auto time = to_iso_time(trim_blanks(field), options_.dates);
  if (time && !parse_time(*time)) return std::string(trim_blanks(field));
  if (time && !options_.dates.empty()) field = *time;
  return time;
}

// The id of a transfer of a pain.001 may have been another transfer's: see runs/order_matching.h.
bool RowJudge::is_paid(const service::NamedRequest& order) {
  if (!plan_.form.batches.empty() || header_.has_transfer_keys()) return false;
  const auto known = find_answer(order.id());
  return known && known->executed && order.has_own_id();
}

Result<uint32_t> RowJudge::read(PlannedRow& row, service::NamedRequest& order) {
  if (!header_.has(&OrderText::amount))
    return base::bad_argument(
        "this rejects file lists only payment IDs. Correct and apply the original file instead");
  const auto time = read_time(&OrderText::time, row),
             due = read_time(&OrderText::execution_date, row);
  OrderText text = header_.text_of(row.fields);
  const auto ledger = plan_.find_ledger(text.ledger);
  if (!ledger) return base::error_of(Code::ledger_missing, explain_missing_ledger(text.ledger));
  row.ledger = *ledger;
  if (auto read = read_amount(text, row); !read) return read.error();
  if (!time || !due) return (time ? due : time).error();
  row.time = *time;
  text.amount = row.amount, text.time = row.time;
  if (batch_ids_) text.payment_id = "pending";
  auto postings = parse_order(text, plan_.ledgers[row.ledger], order);
  if (!postings) return postings;
  const auto is_due = due_rows_.check(row, *due);
  if (batch_ids_) {
    // A row with a status that is not payable must not take the number of an identical row.
    if (!is_due && is_due.error().code != Code::payment_from_future) return is_due.error();
    if (auto assigned = batch_ids_->assign(row, order, plan_.ledgers[row.ledger]); !assigned)
      return assigned.error();
  }
  // Sending a row whose ID is paid moves no money, so a file that was applied before needs no
  // option.
  if (plan_.doubtful_end && !plan_.doubtful_end->is_short_id && is_paid(order))
    plan_.doubtful_end.reset();
  // A row that is paid must not be listed as unpaid: it could be paid again after the window.
  if (!is_due && !is_paid(order)) return is_due.error();
  return postings;
}

}  // namespace casbook::files
