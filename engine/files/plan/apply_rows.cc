#include "files/plan/apply_rows.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"

namespace casbook::files {

RowJudge::RowJudge(Plan& plan, const FileOptions& options, client::CommandBook& book)
    : plan_(plan),
      header_(plan.form.header),
      options_(options),
      book_(book),
      due_rows_(options),
      ignores_dates_(header_.is_export ||
                     std::ranges::contains(options.columns, "execution_date=")) {
  if (has_batch_ids(header_)) batch_ids_.emplace(header_);
}

// A payment that the book has under a misreading of its ID must not be paid again.
Result<void> RowJudge::take_stored_reading(PlannedRow& row) {
  std::string& id = row.fields[header_.find(&OrderText::payment_id)];
  if (is_ascii(id) || plan_.form.separator == 0 || header_.is_export) return {};
  if (!misreadings_) misreadings_.emplace(plan_.form.encoding);
  const std::vector<std::string> readings = misreadings_->list(id);
  std::vector<std::string> texts;
  std::vector<PaymentId> ids;
  const auto add = [&](const std::string& text) {
    const auto parsed =
        std::ranges::contains(texts, text) ? Code::bad_argument : PaymentId::parse(text);
    if (!parsed) return;
    texts.push_back(text);
    ids.push_back(*parsed);
  };
  add(id);
  std::ranges::for_each(readings, add);
  const auto answers = book_.find_answers(ids);
  if (!answers) return answers.error();
  const auto stored =
      std::ranges::find_if(*answers, [](const auto& one) { return one.has_value(); });
  if (stored == answers->end() || texts[stored - answers->begin()] == id) return {};
  id = texts[stored - answers->begin()];
  // Only under an ID that has paid can another reading of an account move no money.
  if (!(*stored)->executed) return {};
  const auto place = std::ranges::find(readings, id) - readings.begin();
  for (const OrderPart part : std::array<OrderPart, 3>{
           &OrderText::reference, &OrderText::debit_account, &OrderText::credit_account}) {
    if (!header_.has(part)) continue;
    std::string& cell = row.fields[header_.find(part)];
    const auto account =
        part == &OrderText::reference ? Code::bad_argument : AccountId::parse(cell);
    if (!account || !book_.find_account(*account)) cell = misreadings_->list(cell)[place];
  }
  return {};
}

// The cell is rewritten if it would need an option or another row in a rejects file.
Result<void> RowJudge::read_row_amount(PlannedRow& row) {
  const OrderText text = header_.text_of(row.fields);
  const auto place = plan_.find_ledger(text.ledger);
  if (!place)
    return base::bad_argument(text.ledger.empty()
                                  ? "the row names no ledger (currency)"
                                  : "the book has no ledger " + base::quoted(text.ledger));
  row.ledger = *place;
  const LedgerInfo& ledger = plan_.ledgers[row.ledger];
  LedgerRows& sums = plan_.in_ledger[row.ledger];
  ++sums.rows;
  const bool needs_none = text.payment_kind.starts_with("hold_") || !text.asked_amount.empty();
  if (text.amount.empty() ? needs_none : text.amount == "all" && !text.payment_options.empty()) {
    row.amount = text.amount;
    return {};
  }
  const CellFormat& format = header_.columns[header_.find(&OrderText::amount)].format;
  auto plain = read_amount(text.amount, format, ledger);
  if (!plain) return plain.error();
  row.amount = std::move(*plain);
  sums.shows_major_units |= shows_major_units(text.amount, format, ledger.scale);
  const auto amount = parse_amount(row.amount, ledger.scale);
  const bool is_other_side = !text.postings.empty() && text.debit_account.empty();
  if (amount && !is_other_side && __builtin_add_overflow(sums.total, *amount, &sums.total))
    sums.total = INT64_MAX;
  const MarkedAmount written = split_currency(text.amount);
  if (!format.is_in_minor_units && written.currency.empty() && !has_two_readings(written.number))
    return {};
  std::string& cell = row.fields[header_.find(&OrderText::amount)] = row.amount;
  if (format.name == "comma") std::ranges::replace(cell, '.', ',');
  if (has_two_readings(cell)) cell += '0';
  return {};
}

// The cell is rewritten likewise.
Result<std::string> RowJudge::read_time(OrderPart part, PlannedRow& row) const {
  if (!header_.has(part)) return std::string();
  const FileColumn& column = header_.columns[header_.find(part)];
  std::string& field = row.fields[header_.find(part)];
  const std::string_view cell = trim_blanks(field);
  if (cell.empty()) return std::string();
  const auto time = read_date(cell, column.format.name);
  if (!time)
    return base::bad_argument("column " + base::quoted(column.name) +
                              ": expected a date such as 2026-03-01, got " + base::quoted(cell));
  if (!options_.dates.empty() || to_iso_time(cell, "") != *time) field = *time;
  return *time;
}

// Fills in the row's time and due day, and returns its execution date.
Result<std::string> RowJudge::read_times(PlannedRow& row) const {
  auto date = read_time(&OrderText::date, row);
  if (!date) return date;
  if (!date->empty() && header_.has(&OrderText::time)) {
    std::string& clock = row.fields[header_.find(&OrderText::time)];
    if (trim_blanks(clock).find(':') <= 2) clock = *date + " " + std::string(trim_blanks(clock));
  }
  auto time = read_time(&OrderText::time, row);
  if (!time) return time;
  if (!date->empty() && !time->empty() && !time->starts_with(*date))
    return base::bad_argument("expected a time of day beside the date " + *date);
  row.time = std::move(*time);
  auto due = read_time(&OrderText::execution_date, row);
  if (due && due->empty() && row.time.empty() && !ignores_dates_) due = date;
  if (due && !due->empty()) row.due_days = {due->substr(0, std::size("2026-03-01") - 1)};
  return due;
}

// The ID of a transfer of a pain.001 may have been another transfer's: see runs/order_matching.h.
Result<bool> RowJudge::is_paid(const service::NamedRequest& order) {
  if (!plan_.form.batches.empty() || header_.has_transfer_keys() || !order.has_own_id())
    return false;
  const auto answer = book_.lookup(order.id());
  if (answer.is_unknown()) return answer.error();
  return answer.is_found() && answer->executed;
}

Result<uint32_t> RowJudge::read(PlannedRow& row, service::NamedRequest& order) {
  constexpr size_t kDetailColumn = 3;  // Releases up to 0.5 listed a truncated row as a reject.
  if (header_.is_of_rejects && row.fields[kDetailColumn].starts_with("the file ends in this row"))
    return base::bad_argument("this row may be truncated. Complete it, and clear its detail");
  auto done = take_stored_reading(row);
  if (done) done = read_row_amount(row);
  const auto due = done ? read_times(row) : done.error();
  if (!due) return due.error();
  OrderText text = row.text(header_);
  if (batch_ids_) text.payment_id = "pending";
  auto postings = parse_order(text, plan_.ledgers[row.ledger], order);
  if (!postings) return base::bad_argument(postings.error().detail);
  if (header_.has(&OrderText::status)) done = due_rows_.check_status(text.status);
  // A row with a status that is not payable must not take the number of an identical row.
  if (batch_ids_ && done)
    if (auto assigned = batch_ids_->assign(row, order, plan_.ledgers[row.ledger]); !assigned)
      return assigned.error();
  const bool has_id = done || !batch_ids_;
  if (done) done = due_rows_.check_dates(*due, ignores_dates_ ? "" : row.time);
  if (done) return postings;
  // A row that is paid must not be listed as unpaid, or its user may order it again.
  const auto is_replay = has_id ? is_paid(order) : false;
  if (!is_replay) return is_replay.error();
  if (*is_replay) return postings;
  row.reject = done.error().code;
  row.detail = done.error().detail;
  return postings;
}

}  // namespace casbook::files
