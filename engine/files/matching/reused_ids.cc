#include "files/matching/reused_ids.h"

#include <set>

#include "base/clock.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "files/plan/batch_ids.h"
#include "files/plan/due_rows.h"
#include "files/plan/id_uses.h"
#include "files/record/file_records.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

// A payment under the ID of a row, and the recorded order for which it was made.
struct PaidOrder {
  uint64_t lsn = 0;
  int64_t time_ms = 0;
  bool is_refused = false;  // That counts only for row numbers, whose retries would collide.
  std::shared_ptr<const FileEntry> file{};
  std::vector<std::string> due_days{};
  uint64_t cells = 0;
};
using PaidOrders = std::unordered_map<std::string, PaidOrder>;  // by the row's own ID

// The result ignores the order of the columns, the form of the amount and the status.
uint64_t hash_cells(const FileHeader& header, const PlannedRow& row) {
  uint64_t sum = 0;
  for (size_t i = header.is_of_rejects ? std::size(kRejectColumns) : 0;
       i < std::min(row.fields.size(), header.columns.size()); ++i) {
    const OrderPart part = header.columns[i].part;
    const std::string_view cell =
        part == &OrderText::amount ? row.shortest_amount() : trim_blanks(row.fields[i]);
    if (part != &OrderText::status && part != &OrderText::payment_id && !cell.empty())
      sum += base::hash_bytes(cell.data(), cell.size());
  }
  return sum;
}

// A transfer key and the ID of a batch's row already cover the due date.
bool may_reuse_id(const Plan& plan, const Step& step) {
  const PlannedRow& row = step.rows[0];
  const FileHeader& header = plan.form.header;
  const bool is_keyed = header.has_transfer_keys() && !row.omits_key;
  return !step.is_rejected() && (plan.has_numbered_rows || (!row.due_days.empty() && !is_keyed)) &&
         row.text(header).payment_kind != payment_kind_name(PaymentKind::hold_void);
}

Result<PaidOrders> find_paid_ids(const Plan& plan, service::LedgerService& book) {
  PaidOrders paid;
  std::vector<PaymentId> ids;
  std::vector<std::string> own_ids;
  const auto look_up = [&]() -> Result<void> {
    const auto answers = book.find_answers(std::exchange(ids, {}));
    if (!answers) return answers.error();
    for (size_t i = 0; i < answers->size(); ++i)
      if (const auto& answer = (*answers)[i];
          answer && (answer->executed || plan.has_numbered_rows))
        paid[key_of(own_ids[i])] = {answer->position.lsn(), answer->time_ms, !answer->executed};
    own_ids.clear();
    return {};
  };
  auto read = read_steps(plan, [&](const Step& step) -> Result<void> {
    if (!may_reuse_id(plan, step)) return {};
    ids.push_back(*PaymentId::parse(step.rows[0].text(plan.form.header).payment_id));
    own_ids.emplace_back(step.rows[0].own_id(plan.form.header));
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (read) read = look_up();
  return read ? Result(std::move(paid)) : read.error();
}

// Takes the orders that a run may have paid between two LSNs.
Result<void> add_run(FileRecords& records, const EntryLink& last, uint64_t begun, uint64_t ended,
                     PaidOrders& paid) {
  const auto entry = records.read_entry(last);
  if (entry && !*entry) return {};
  const auto file = entry ? records.read_file(**entry) : entry.error();
  if (!file) return file.error();
  const auto shared = std::make_shared<const FileEntry>(**entry);
  for (const Order& order : file->orders) {
    const Code reason = order.state.reason;
    const bool has_no_answer = reason != Code{} && reason != Code::outcome_unknown &&
                               std::ranges::count(kRecordedRefusals, reason) == 0;
    if (order.state.status == Status::superseded || has_no_answer) continue;
    const PlannedRow row = std::move(order.step().rows[0]);
    const auto found = paid.find(key_of(row.own_id(shared->header)));
    if (found == paid.end() || found->second.lsn < begun || found->second.lsn > ended) continue;
    found->second = {
        found->second.lsn, found->second.time_ms,          found->second.is_refused, shared,
        row.due_days,      hash_cells(shared->header, row)};
  }
  return {};
}

// A run is in the catalog before its first payment, and again after its last.
Result<void> add_recorded_orders(service::LedgerService& book, PaidOrders& paid) {
  constexpr uint64_t kOverlappingEntries = 256;
  std::set<uint64_t> lsns;
  for (const auto& [id, order] : paid) lsns.insert(order.lsn);
  FileRecords records(book);
  const auto before = records.count_entries(FileRecords::kCatalog, *lsns.begin());
  const auto until = before ? records.count_entries(FileRecords::kCatalog, *lsns.rbegin()) : before;
  if (!until) return is_without_records(until.error()) ? Result<void>() : until.error();
  const uint64_t first = *before - std::min(*before, kOverlappingEntries);
  const auto links =
      records.read_links(FileRecords::kCatalog, first, *until - first + kOverlappingEntries);
  if (!links) return links.error();
  std::unordered_map<uint64_t, const EntryLink*> ends;
  for (const EntryLink& link : *links)
    if (link.is_end) ends[link.run] = &link;
  for (const EntryLink& link : *links) {
    const EntryLink* const end = ends[link.run];
    const uint64_t ended = end ? end->lsn : UINT64_MAX;
    const auto next = lsns.upper_bound(link.lsn);
    if (link.is_end || next == lsns.end() || *next > ended) continue;
    if (auto added = add_run(records, end ? *end : link, link.lsn, ended, paid); !added)
      return added;
  }
  return {};
}

bool is_of_other_file(const std::string& name, const PaidOrder& paid) {
  return paid.file && !paid.file->header.is_of_rejects && paid.file->name != name;
}

bool is_other_order(const Plan& plan, const std::string& name, const PlannedRow& row,
                    const PaidOrder& paid) {
  if (paid.is_refused && !is_of_other_file(name, paid)) return false;  // It may be corrected.
  if (!paid.file) return is_due_after(row, paid.time_ms);
  // Other options may read more or fewer of the same dates.
  if (!std::ranges::includes(row.due_days, paid.due_days) &&
      !std::ranges::includes(paid.due_days, row.due_days))
    return true;
  // Higher numbers may be from a database whose exports overlap.
  return (plan.is_numbered_from_one && is_of_other_file(name, paid)) ||
         (plan.has_numbered_rows && paid.cells != hash_cells(plan.form.header, row));
}

std::string describe_use(std::string_view id, const PaidOrder& paid) {
  return "the ID " + base::quoted(id) + (paid.is_refused ? " was used by " : " has paid ") +
         (paid.file ? "an order of the file " + base::quoted(paid.file->name) : "an order") +
         " at " + format_time(paid.time_ms);
}

}  // namespace

Result<void> reject_reused_ids(Plan& plan, service::LedgerService& book, const std::string& name) {
  const FileHeader& header = plan.form.header;
  if (has_batch_ids(header) || !(plan.has_numbered_rows || plan.has_due_days)) return {};
  auto paid = find_paid_ids(plan, book);
  if (!paid || paid->empty()) return paid ? Result<void>() : paid.error();
  if (auto added = add_recorded_orders(book, *paid); !added) return added;
  const std::string numbering =
      "The IDs seem only to number the rows. If these are new orders, pass --column payment_id= "
      "and "
      "--batch with a new name. ";
  const auto doubtful = std::ranges::find_if(*paid, [&](const auto& one) {
    return !one.second.is_refused && (!one.second.file || is_of_other_file(name, one.second));
  });
  if (plan.has_numbered_rows && doubtful != paid->end())
    plan.warnings.push_back(describe_use(doubtful->first, doubtful->second) + ". " + numbering +
                            "Leave out the rows that this run pays");
  std::string first;
  auto marked = rewrite_steps(plan, [&](Step& step) {
    const PlannedRow& row = step.rows[0];
    const auto found =
        may_reuse_id(plan, step) ? paid->find(key_of(row.own_id(header))) : paid->end();
    if (found == paid->end() || !is_other_order(plan, name, row, found->second)) return;
    const std::string use = describe_use(found->first, found->second);
    const std::string line = "line " + std::to_string(row.line) + ": " + use;
    if (first.empty()) first = line;
    // It may have been paid early. From a rejects file, it could be paid again after the window.
    if (!found->second.file && is_due_after(row, base::wall_clock_ms())) {
      if (first == line)
        plan.warnings.push_back(line + ". The row is not due yet, but counts as that order");
      return;
    }
    step.reject(base::error_of(
        Code::payment_conflict,
        use + ", which was due on another day. If this is a new order, " +
            (header.has_transfer_keys() ? "apply the message without --column payment_id"
                                        : "give it a new ID")));
  });
  if (!marked || first.empty() || !plan.has_numbered_rows) return marked;
  return base::error_of(Code::payment_conflict,
                        first + ". This run paid nothing. " + numbering +
                            "If they are the same orders, pass --column payment_id=ID");
}

}  // namespace casbook::files
