#include "files/runs/table_corrections.h"

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "files/plan/account_names.h"
#include "files/plan/id_uses.h"
#include "files/record/file_records.h"

namespace casbook::files {

namespace {

// A row must have the same key in its rejects file, whichever accounts have been opened since.
uint64_t hash_stable_cell(OrderPart part, std::string_view cell, const OrderText& row) {
  if (part == &OrderText::amount)
    return hash_texts(
        {to_plain_amount(cell, find_decimal_mark(cell), 0).value_or(std::string(cell))}, 1);
  const bool is_debit = part == &OrderText::debit_account;
  if (!is_debit && part != &OrderText::credit_account) return hash_texts({cell});
  const auto account = AccountId::parse(cell);
  const bool names_its_bank =
      cell.find('/') != cell.npos && (is_debit ? row.debit_bank : row.credit_bank).empty();
  return hash_texts({account && !names_its_bank ? strip_account_form(*account) : std::string(cell)},
                    is_debit ? 2 : 3);
}

Result<std::vector<uint64_t>> list_sorted_keys(const Plan& plan) {
  std::vector<uint64_t> all;
  const auto read = read_steps(plan, [&](const Step& step) {
    for (const PlannedRow& row : step.rows)
      std::ranges::copy(RowKeys(plan.form.header, row).all(), std::back_inserter(all));
    return Result<void>();
  });
  std::ranges::sort(all);
  return read ? Result(std::move(all)) : read.error();
}

struct WithdrawnRows {
  std::vector<uint64_t> keys;
  uint64_t count = 0;
  std::string first_id;

  void add(std::string_view id, std::span<const uint64_t> own) {
    if (count++ == 0) first_id = id;
    keys.insert(keys.end(), own.begin(), own.end());
  }
};

// Compares the rows of the earlier table, one at a time, with the sorted keys of the later one.
class TableComparison {
 public:
  TableComparison(client::CommandBook& book, const FileHeader& header, std::vector<uint64_t> later)
      : book_(book), header_(header), later_(std::move(later)) {}

  // Returns false once further rows cannot change the result.
  bool add(const Step& step, Status status) {
    for (const PlannedRow& row : step.rows) {
      const auto id = PaymentId::parse(row.text(header_).payment_id);
      if (!id || status != Status::waiting || step.is_rejected()) {
        compare(row, status == Status::paid);
        continue;
      }
      unanswered_rows_.push_back(row);
      unanswered_ids_.push_back(*id);
    }
    if (unanswered_ids_.size() >= kIdsInQuery) compare_unanswered();
    return lookups_ && !lacks_paid_row_;
  }

  Result<WithdrawnRows> finish() {
    if (!unanswered_ids_.empty()) compare_unanswered();
    if (!lookups_) return lookups_.error();
    if (lacks_paid_row_) return WithdrawnRows{};
    return std::move(has_paid_row_ || 2 * repeated_rows_ > rows_ ? changed_or_removed_ : changed_);
  }

 private:
  void compare(const PlannedRow& row, bool is_paid) {
    const std::string_view id = row.own_id(header_);
    if (id.empty()) return;
    const RowKeys keys(header_, row);
    const bool has_id = std::ranges::binary_search(later_, keys.id);
    ++rows_;
    repeated_rows_ += has_id;
    if (is_paid) {
      (has_id ? has_paid_row_ : lacks_paid_row_) = true;
      return;
    }
    if (std::ranges::binary_search(later_, keys.form)) return;
    std::vector<uint64_t> missing;
    for (const uint64_t key : keys.all())
      if (!std::ranges::binary_search(later_, key)) missing.push_back(key);
    if (missing.empty()) return;
    changed_or_removed_.add(id, missing);
    if (has_id) changed_.add(id, missing);
  }

  // A run that was interrupted has not recorded which rows it paid.
  void compare_unanswered() {
    const auto uses = find_id_uses(book_, std::exchange(unanswered_ids_, {}));
    if (!uses) lookups_ = uses.error();
    for (size_t i = 0; uses && i < uses->size(); ++i)
      compare(unanswered_rows_[i], (*uses)[i] == IdUse::taken);
    unanswered_rows_.clear();
  }

  client::CommandBook& book_;
  const FileHeader& header_;
  const std::vector<uint64_t> later_;
  std::vector<PlannedRow> unanswered_rows_;
  std::vector<PaymentId> unanswered_ids_;
  Result<void> lookups_;
  WithdrawnRows changed_;
  WithdrawnRows changed_or_removed_;
  uint64_t rows_ = 0;
  uint64_t repeated_rows_ = 0;
  bool has_paid_row_ = false;
  bool lacks_paid_row_ = false;
};

Result<Withdrawal> find_withdrawal(Withdrawals& withdrawals, const FileHeader& header,
                                   const Step& step) {
  for (const PlannedRow& row : step.rows) {
    const RowKeys keys(header, row);
    for (const uint64_t key : keys.all())
      if (auto found = withdrawals.find(key); !found || found->version != 0) return found;
  }
  return Withdrawal{};
}

}  // namespace

RowKeys::RowKeys(const FileHeader& header, const PlannedRow& row)
    : id(book::hash_row_id(key_of(row.own_id(header)))),
      movement(id + 1),
      form(id + 2),
      read_form(form) {
  const OrderText text = header.text_of(row.fields);
  const size_t end = std::min(row.fields.size(), header.columns.size());
  for (size_t i = header.is_of_rejects ? std::size(kRejectColumns) : 0; i < end; ++i) {
    const OrderPart part = header.columns[i].part;
    const std::string_view cell = trim_blanks(row.fields[i]);
    if (part == &OrderText::payment_id || cell.empty()) continue;
    const uint64_t hash = hash_stable_cell(part, cell, text);
    form += hash;
    if (part) read_form += hash;
    if (part == &OrderText::debit_account || part == &OrderText::credit_account ||
        part == &OrderText::amount)
      movement += hash;
  }
}

Result<std::vector<uint64_t>> find_withdrawn_keys(Plan& plan, client::CommandBook& book,
                                                  const FileEntry& table) {
  CASBOOK_ASSERT(table.kind == FileKind::table && !table.header.is_of_rejects);
  FileRecords records(book);
  const auto last = records.find_last_entry(
      table.tag, [](const FileEntry& entry) { return !entry.header.is_of_rejects; });
  if (!last) return last.error();
  std::vector<Status> statuses;
  auto read =
      records.visit_states(*last, [&](OrderState& state) { statuses.push_back(state.status); });
  if (!read) return read.error();
  if (std::ranges::count(statuses, Status::paid) == std::ssize(statuses))
    return std::vector<uint64_t>();
  auto later = list_sorted_keys(plan);
  if (!later) return later;
  TableComparison comparison(book, last->header, std::move(*later));
  read = records.visit_steps(*last, statuses.size(), [&](size_t place, const Step& step) {
    return comparison.add(step, statuses[place]);
  });
  auto rows = read ? comparison.finish() : read.error();
  if (!rows) return rows.error();
  if (rows->count > 0)
    plan.warnings.push_back("this version changes or removes " + std::to_string(rows->count) +
                            " of the rows that version " + std::to_string(last->version) + " of " +
                            base::quoted(table.name) + " did not pay, beginning with " +
                            base::quoted(rows->first_id));
  return std::move(rows->keys);
}

Result<void> reject_withdrawn_rows(Plan& plan, client::CommandBook& book) {
  const FileHeader& header = plan.form.header;
  CASBOOK_ASSERT(header.is_of_rejects);
  Withdrawals withdrawals(book);
  FileEntry named;
  const auto judge = [&](Step& step) -> Result<void> {
    const auto by = find_withdrawal(withdrawals, header, step);
    if (!by || by->version == 0) return by ? Result<void>() : by.error();
    // If the ID has paid, the book gives the true answer, which is a replay or a conflict.
    const PaymentId id = *PaymentId::parse(step.rows[0].own_id(header));
    const auto uses = find_id_uses(book, std::array{id, book::make_retry_id(id)});
    if (!uses) return uses.error();
    if (std::ranges::count(*uses, IdUse::taken) > 0) return {};
    if (named.tag != by->tag) {
      const auto entry = FileRecords(book).find_last_entry(by->tag);
      if (!entry) return entry.error();
      named = *entry;
    }
    step.reject(refuse_superseded(named.name, by->version,
                                  "If it is still due, apply a table that has it"));
    return {};
  };
  Result<void> judged;
  const auto rewritten = rewrite_steps(plan, [&](Step& step) {
    if (judged && !step.is_rejected()) judged = judge(step);
  });
  return judged ? rewritten : judged;
}

Result<void> supersede_withdrawn_orders(RecordedFile& table, client::CommandBook& book) {
  const FileEntry& entry = table.entry;
  CASBOOK_ASSERT(entry.kind == FileKind::table);
  Withdrawals withdrawals(book);
  for (Order& order : table.orders) {
    if (!order.state.is_open()) continue;
    const auto by = find_withdrawal(withdrawals, entry.header, order.step());
    if (!by) return by.error();
    if (entry.header.is_of_rejects ? by->version != 0
                                   : by->tag == entry.tag && by->version > entry.version)
      order.state.status = Status::superseded;
  }
  return {};
}

}  // namespace casbook::files
