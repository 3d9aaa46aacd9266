#include "files/runs/table_corrections.h"

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "files/plan/id_uses.h"
#include "files/record/file_records.h"

namespace casbook::files {

namespace {

// Returns an entry without orders if the name has had only rejects files.
Result<FileEntry> find_last_table(FileRecords& records, uint64_t tag) {
  const auto count = records.count_entries(tag);
  if (!count) return count.error();
  for (uint64_t index = *count; index-- > 0;) {
    const auto entries = records.read_entries(tag, index, 1);
    if (!entries) return entries.error();
    if (!entries->empty() && !entries->front().header.is_of_rejects) return entries->front();
  }
  return FileEntry{};
}

Result<std::vector<uint64_t>> list_sorted_keys(const Plan& plan) {
  std::vector<uint64_t> all;
  const auto read = read_steps(plan, [&](const Step& step) {
    for (const PlannedRow& row : step.rows) {
      const RowKeys keys(plan.form.header, row);
      all.insert(all.end(), {keys.id, keys.payment, keys.form});
    }
    return Result<void>();
  });
  std::ranges::sort(all);
  return read ? Result(std::move(all)) : read.error();
}

// Compares the rows of the earlier table, one at a time, with the keys of the later one.
struct TableComparison {
  std::vector<uint64_t> later;
  std::vector<uint64_t> withdrawn{};
  uint64_t rows = 0;
  uint64_t repeated_rows = 0;
  uint64_t withdrawn_rows = 0;
  bool has_paid_row = false;
  bool lacks_paid_row = false;

  bool has(uint64_t key) const { return std::ranges::binary_search(later, key); }

  void add(const RowKeys& keys, Status status) {
    const bool has_id = has(keys.id);
    ++rows;
    repeated_rows += has_id || (status == Status::rejected && has(keys.payment));
    if (status == Status::paid) {
      (has_id ? has_paid_row : lacks_paid_row) = true;
    } else if (!has(keys.form)) {
      ++withdrawn_rows;
      withdrawn.push_back(keys.form);
      if (!has_id) withdrawn.push_back(keys.id);
    }
  }

  bool is_correction() const {
    return !lacks_paid_row && (has_paid_row || 2 * repeated_rows >= rows);
  }
};

Result<Withdrawal> find_withdrawal(Withdrawals& withdrawals, const FileHeader& header,
                                   const Step& step) {
  for (const PlannedRow& row : step.rows) {
    const RowKeys keys(header, row);
    for (const uint64_t key : {keys.form, keys.id})
      if (auto found = withdrawals.find(key); !found || found->version != 0) return found;
  }
  return Withdrawal{};
}

}  // namespace

RowKeys::RowKeys(const FileHeader& header, const PlannedRow& row)
    : id(hash_texts({key_of(row.own_id(header))})), payment(row.hash_payment(header)) {
  for (const std::string& day : row.due_days) payment = hash_texts({day}, payment);
  form = id ^ payment;
}

Result<std::vector<uint64_t>> find_withdrawn_keys(Plan& plan, service::LedgerService& book,
                                                  const FileEntry& table) {
  CASBOOK_ASSERT(table.kind == FileKind::table && !table.header.is_of_rejects);
  FileRecords records(book);
  const auto last = find_last_table(records, table.tag);
  if (!last) return last.error();
  if (last->content == table.content) return std::vector<uint64_t>();
  std::vector<Status> statuses;
  auto read =
      records.visit_states(*last, [&](OrderState& state) { statuses.push_back(state.status); });
  if (!read) return read.error();
  if (std::ranges::count(statuses, Status::paid) == std::ssize(statuses))
    return std::vector<uint64_t>();
  auto later = list_sorted_keys(plan);
  if (!later) return later;
  TableComparison compared{std::move(*later)};
  read = records.visit_steps(*last, statuses.size(), [&](size_t place, const Step& step) {
    for (const PlannedRow& row : step.rows)
      if (!row.own_id(last->header).empty()) compared.add({last->header, row}, statuses[place]);
    return !compared.lacks_paid_row;
  });
  if (!read) return read.error();
  if (!compared.is_correction() || compared.withdrawn.empty()) return std::vector<uint64_t>();
  plan.warnings.push_back("this version changes or removes " +
                          std::to_string(compared.withdrawn_rows) + " of the rows that version " +
                          std::to_string(last->version) + " of " + base::quoted(table.name) +
                          " did not pay");
  return std::move(compared.withdrawn);
}

Result<void> reject_withdrawn_rows(Plan& plan, service::LedgerService& book) {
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
      const auto entries = FileRecords(book).read_entries(by->tag, 0, 1);
      if (!entries) return entries.error();
      if (!entries->empty()) named = entries->front();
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

Result<void> supersede_withdrawn_orders(RecordedFile& table, service::LedgerService& book) {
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
