#include "files/plan/apply_plan.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/table_reader.h"
#include "files/plan/account_names.h"
#include "files/plan/apply_rows.h"
#include "files/plan/changed_ids.h"
#include "files/plan/last_row.h"
#include "files/plan/totals_rows.h"

namespace casbook::files {

namespace {

class Planner {
 public:
  Planner(Plan& plan, const PlanOptions& options, client::CommandBook& book)
      : plan_(plan),
        header_(plan.form.header),
        options_(options),
        book_(book),
        judge_(plan, options.file, book),
        account_names_(plan, options, book),
        changed_ids_(book),
        totals_rows_(plan, options, book),
        last_row_(plan, options.file),
        has_steps_(header_.has_steps()) {}

  Result<void> take(const CsvRecord& record) {
    if (plan_.form.separator == 0) show_progress("reading", plan_.rows, 0);
    const auto is_total = totals_rows_.take(record);
    if (is_total && *is_total) return {};
    if (!is_total) return at_line(record.line, is_total.error());
    if (record.problem) return refuse_line(record.line, record.problem);
    ++plan_.rows;
    if (has_steps_)
      if (auto begun = find_step(record); !begun) return begun;
    const auto postings = add_row(record);
    if (auto answered = book_.check_answered(); !answered) return answered;
    if (!postings) return at_line(record.line, postings.error());
    if (step_.rows.size() > kLinkedPostingsMax)
      return refuse_line(record.line,
                         "link_id: expected at most 64 postings in one list of linked payments");
    if (!is_list_ && *postings == step_.rows.size()) key_.clear();
    return key_.empty() ? put_step() : Result<void>();
  }

  void drop_step() {
    step_.rows.clear();
    named_.clear();
  }

  Result<void> finish() {
    if (auto put = put_step(); !put) return put;
    if (auto answered = book_.check_answered(); !answered) return answered;
    if (auto unchanged = changed_ids_.check(); !unchanged) return unchanged;
    if (!is_book_full_ || !options_.opens_accounts) return {};
    return base::error_of(Code::book_full,
                          "the file names more new accounts than the " + std::to_string(*room_) +
                              " that the book has space for. Enlarge it with casbook resize "
                              "--accounts. This run paid nothing");
  }

 private:
  static Error at_line(uint64_t line, const Error& error) {
    return error.code == Code::bad_argument ? refuse_line(line, error.detail) : error;
  }

  // Returns the number of postings as parse_order() does.
  Result<uint32_t> add_row(const CsvRecord& record) {
    PlannedRow& row = step_.rows.emplace_back(PlannedRow{record.line, record.fields});
    row.other_form = record.other_form;
    row.names = record.names;
    if (auto resolved = account_names_.resolve(row); !resolved) return resolved.error();
    service::NamedRequest order;
    auto postings = judge_.read(row, order);
    if (!postings) return postings;
    plan_.doubtful_end = last_row_.judge(record);
    // Sending a row whose ID has paid moves no money, so a file that was applied needs no option.
    if (plan_.doubtful_end && !plan_.doubtful_end->is_short_id) {
      const auto is_paid = judge_.is_paid(order);
      if (!is_paid) return is_paid.error();
      if (*is_paid) plan_.doubtful_end.reset();
    }
    if (auto single = expect_one_use(order, row); !single) return single.error();
    if (row.reject == Code{}) note(order, row);
    return postings;
  }

  // Ends the step unless the row belongs to it.
  Result<void> find_step(const CsvRecord& record) {
    const OrderText text = header_.text_of(record.fields);
    const bool is_list = !text.link_id.empty();
    const std::string_view key = is_list                 ? text.link_id
                                 : text.postings.empty() ? ""
                                                         : text.payment_id;
    if (key == key_ && is_list == is_list_) return {};
    const auto is_new = is_list ? lists_.insert(key) : true;
    if (!is_new) return is_new.error();
    if (!*is_new)
      return refuse_line(record.line, "expected the rows with link_id " + base::quoted(key) +
                                          " to be consecutive. This run paid nothing");
    if (auto put = put_step(); !put) return put;
    key_ = key;
    is_list_ = is_list;
    return {};
  }

  // A book may have paid an id twice before its conversion, and exports both payments. This book
  // would replay the second one or refuse it.
  Result<void> expect_one_use(const service::NamedRequest& order, const PlannedRow& row) {
    if (!header_.is_export || !order.has_own_id()) return {};
    uint64_t commit = 0;
    for (size_t i = 0; i < header_.columns.size() && i < row.fields.size(); ++i)
      if (header_.columns[i].name == "position" || header_.columns[i].name == "booked_at")
        commit = base::hash_bytes(row.fields[i].data(), row.fields[i].size(), commit);
    const std::string id = order.id().value.canonical().text();
    const auto first = exported_ids_.find(id);
    if (!first) return first.error();
    if (!first->has_value()) return exported_ids_.put(id, {commit, row.line});
    const auto [first_commit, first_line, unused] = **first;
    if (first_commit == commit) return {};
    return base::bad_argument(
        "the payment in line " + std::to_string(first_line) +
        " also has the ID " + base::quoted(id) +
        ", but was booked at another position. This run paid nothing. Give one of "
        "the two a different ID, and update any related_id that refers to it");
  }

  void note(const service::NamedRequest& order, const PlannedRow& row) {
    if (!order.has_own_id()) plan_.bare_void_line = row.line;
    if (!options_.ids_as_written) changed_ids_.add(row.line, order);
    if (!options_.opens_accounts && !options_.only_checks) return;
    for (const service::NamedPosting& posting : order.postings)
      if (posting.side == Side::credit) named_.push_back({posting.account, row.ledger});
  }

  Result<void> note_new_accounts() {
    for (const PlannedAccount& account : named_) {
      if (plan_.new_account_places.contains(account.id.value) || book_.find_account(account.id))
        continue;
      if (options_.opens_accounts && !options_.ids_as_written && !header_.is_export)
        if (auto sound = expect_check_digits(account.id.value.text()); !sound) return sound;
      if (!room_) {
        room_ = count_account_room(book_, options_.may_book_grow);
        if (book_.find_account(account.id)) continue;  // by another run, and counted in the status
      }
      is_book_full_ |= plan_.new_accounts.size() == *room_;
      if (plan_.new_accounts.size() == *room_) continue;
      plan_.new_account_places[account.id.value] = static_cast<uint32_t>(plan_.new_accounts.size());
      plan_.new_accounts.push_back(account);
    }
    return {};
  }

  Result<void> check_step() {
    if (has_steps_)
      if (auto made = make_requests(step_, header_, plan_.ledgers, requests_); !made) return made;
    if (is_list_ && requests_.size() == 1)
      return base::bad_argument(
          "link_id: expected at least two payments in a list. The file may be truncated");
    const auto waiting = std::ranges::find_if(
        step_.rows, [](const PlannedRow& row) { return row.reject != Code{}; });
    if (waiting == step_.rows.end()) return note_new_accounts();
    for (PlannedRow& row : step_.rows) {
      if (row.reject != Code{}) continue;
      row.reject = waiting->reject;
      row.detail = "this row must be paid together with line " + std::to_string(waiting->line) +
                   ", which is not due";
    }
    return {};
  }

  Result<void> put_step() {
    if (step_.rows.empty()) return {};
    if (auto sound = check_step(); !sound) return refuse_line(step_.rows[0].line, sound.error().detail);
    if (plan_.form.separator != 0) step_.ignored_check = step_.check_ignored_cells(header_, header_);
    step_.encode(bytes_);
    drop_step();
    plan_.doubts.cover(bytes_);
    return plan_.steps.add(bytes_);
  }

  Plan& plan_;
  const FileHeader& header_;
  const PlanOptions& options_;
  client::CommandBook& book_;
  RowJudge judge_;
  AccountNames account_names_;
  ChangedIds changed_ids_;
  TotalsRows totals_rows_;
  LastRow last_row_;
  const bool has_steps_;
  SpoolMap lists_, exported_ids_;
  bool is_book_full_ = false;
  std::optional<uint64_t> room_;  // for accounts

  // The step in the making.
  Step step_;
  std::string key_;  // its link id, or the payment id of its postings; empty: it has one row
  bool is_list_ = false;
  std::vector<PlannedAccount> named_;
  std::vector<service::NamedRequest> requests_;
  std::string bytes_;
};

Result<void> read_spooled_steps(const Spool& spool, const std::function<Result<void>(Step&)>& visit) {
  Step step;
  for (SpoolReader steps(spool.file(), 0, spool.bytes()); !steps.is_at_end();) {
    const auto bytes = steps.next();
    if (!bytes) return bytes.error();
    show_progress("checking", steps.offset(), spool.bytes());
    step.decode(*bytes);
    if (auto visited = visit(step); !visited) return visited;
  }
  return {};
}

}  // namespace

uint64_t count_account_room(const client::CommandBook& book, bool may_book_grow) {
  if (!book.local()) return kAccountsMax;
  const BookStatus status = book.local()->status();
  return (may_book_grow ? kAccountsMax : status.accounts_max) - status.accounts;
}

std::optional<uint32_t> Plan::find_ledger(std::string_view name) const {
  return files::find_ledger(ledgers, name);
}

std::optional<uint32_t> find_ledger(std::span<const LedgerInfo> ledgers, std::string_view name) {
  auto found = std::ranges::find(ledgers, name, &LedgerInfo::name);
  const auto is_alike = [&](const LedgerInfo& ledger) { return is_same_code(ledger.name, name); };
  if (found == ledgers.end() && std::ranges::count_if(ledgers, is_alike) == 1)
    found = std::ranges::find_if(ledgers, is_alike);
  if (found == ledgers.end()) return {};
  return static_cast<uint32_t>(found - ledgers.begin());
}

Result<Plan> make_plan(const std::string& path, const PlanOptions& options, client::CommandBook& book) {
  Plan plan;
  if (options.only_checks) plan.doubts.shown_max = UINT64_MAX;
  plan.ledgers = book.ledgers();
  plan.in_ledger.resize(plan.ledgers.size());
  std::optional<Planner> planner;  // It needs the header.
  constexpr size_t kFaultsShown = 10;
  std::string faults;
  size_t count = 0;
  auto done = read_payment_file(path, options.file, plan.form, [&](const CsvRecord& record) {
    auto taken = (planner ? *planner : planner.emplace(plan, options, book)).take(record);
    // A bad row of a step would make the next rows look bad too.
    if (taken || taken.error().code != Code::bad_argument || plan.form.header.has_steps()) return taken;
    faults += (faults.empty() ? "" : ". Also ") + taken.error().detail;
    planner->drop_step();
    return ++count < kFaultsShown ? Result<void>() : taken;
  });
  if (!faults.empty()) done = base::bad_argument(faults);
  if (done && planner) done = planner->finish();
  if (done) done = plan.steps.flush();
  if (!done) return done.error();
  plan.warnings.append_range(plan.form.warnings);
  return plan;
}

Result<void> read_steps(const Plan& plan, const std::function<Result<void>(Step&)>& visit) {
  return read_spooled_steps(plan.steps, visit);
}

Result<Spool> change_steps(const Spool& steps, const std::function<void(Step&)>& change) {
  Spool changed;
  std::string bytes;
  auto done = read_spooled_steps(steps, [&](Step& step) {
    change(step);
    step.encode(bytes);
    return changed.add(bytes);
  });
  if (done) done = changed.flush();
  return done ? Result(std::move(changed)) : done.error();
}

Result<void> rewrite_steps(Plan& plan, const std::function<void(Step&)>& change) {
  auto changed = change_steps(plan.steps, change);
  if (!changed) return changed.error();
  plan.steps = std::move(*changed);
  return {};
}

}  // namespace casbook::files
