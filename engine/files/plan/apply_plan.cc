#include "files/plan/apply_plan.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/pain.h"
#include "files/plan/account_names.h"
#include "files/plan/apply_rows.h"
#include "files/plan/changed_ids.h"
#include "files/plan/totals_rows.h"
#include "files/formats/headings.h"

namespace casbook::files {

namespace {

class Planner {
 public:
  Planner(Plan& plan, const PlanOptions& options, service::LedgerService& book)
      : plan_(plan),
        header_(plan.form.header),
        options_(options),
        book_(book),
        judge_(plan, options.file, book),
        account_names_(plan, options, book),
        changed_ids_(book),
        totals_rows_(plan, book) {}

  Result<void> take(const CsvRecord& record) {
    show_progress("reading", plan_.rows, 0);
    if (plan_.rows == 0) has_steps_ = header_.has_steps();
    const auto is_total = has_steps_ ? Result(false) : totals_rows_.take(record);
    if (is_total && *is_total) return {};
    ++plan_.rows;
    const auto fields = is_total ? judge_.check_fields(record) : is_total.error();
    if (has_steps_)
      if (auto begun = find_step(record, !fields); !begun) return begun;
    PlannedRow& row = step_.rows.emplace_back(PlannedRow{record.line, record.fields});
    row.other_form = record.other_form;
    row.names = record.names;
    judge_.settle_amount(row);
    if (fields) {
      judge_.take_stored_readings(row);
      if (auto resolved = account_names_.resolve(row); !resolved) return resolved;
    }
    service::NamedRequest order;
    const auto postings = fields ? judge_.read(row, order) : fields.error();
    if (!postings && postings.error().code == Code::io_error) return postings.error();
    if (postings) {
      if (auto single = expect_one_use(order, row); !single) return single;
      note(order, row);
    } else {
      row.reject = postings.error().code, row.detail = postings.error().detail;
      if (auto counted = count_junk(row, !fields); !counted) return counted;
      spoil(row.reject, "this row must be paid together with line " + std::to_string(row.line) +
                            ", which is rejected");
    }
    if (auto answered = book_.check_answered(); !answered) return answered;
    if (auto sound = judge_.check_file(); !sound) return sound;
    if (step_.rows.size() > kLinkedPostingsMax)
      spoil(Code::bad_argument,
            "link_id: expected at most 64 postings in one list of linked payments");
    const bool is_complete = !is_list_ && postings && *postings == step_.rows.size();
    if (is_complete) key_.clear();
    return key_.empty() || fault_ ? put_step() : Result<void>();
  }

  Result<void> finish() {
    if (auto put = put_step(); !put) return put;
    if (auto answered = book_.check_answered(); !answered) return answered;
    for (const std::string& warning : plan_.form.warnings) plan_.warnings.push_back(warning);
    // Deleted rows leave gaps. Any other heading says that the numbers are meant as IDs.
    plan_.has_numbered_rows = greatest_id_ != UINT64_MAX && greatest_id_ - least_id_ <= 2 * plan_.rows + 10 && header_.has(&OrderText::payment_id) &&
        simplify_heading(header_.columns[header_.find(&OrderText::payment_id)].name) == "id";
    plan_.is_numbered_from_one = plan_.has_numbered_rows && least_id_ <= 10;
    if (auto unchanged = changed_ids_.check(); !unchanged) return unchanged;
    if (is_book_full_ && options_.opens_accounts)
      return base::error_of(Code::book_full,
                            "the file names more new accounts than the " + std::to_string(*room_) +
                                " that the book has space for. Enlarge it with casbook resize "
                                "--accounts. This run paid nothing");
    return plan_.steps.flush();
  }

 private:
  void spoil(Code code, std::string why) {
    if (!fault_) fault_ = base::error_of(code, std::move(why));
  }

  // A rejected row is junk if its fields cannot be told apart, or if it has no amount.
  Result<void> count_junk(const PlannedRow& row, bool is_broken) {
    constexpr uint64_t kJunkRowsMax = 10'000;
    const std::string_view amount = header_.text_of(row.fields).amount;
    if (!is_broken && amount.find_first_of("0123456789") != amount.npos) return {};
    if (junk_rows_++ == 0) first_junk_ = "line " + std::to_string(row.line) + ": " + row.detail;
    if (junk_rows_ <= kJunkRowsMax || 2 * junk_rows_ <= plan_.rows) return {};
    return base::bad_argument(
        "FILE: more than 10,000 rows, and more than half of the rows up to line " +
        std::to_string(row.line) + ", are not payments. This run paid nothing. The first is " +
        first_junk_);
  }

  // Ends the step unless the row belongs to it. A row whose fields cannot be told apart may belong
  // to the list before it, or to the one behind: neither is sent.
  Result<void> find_step(const CsvRecord& record, bool is_broken) {
    if (is_broken) {
      broken_line_ = record.line;
      return {};
    }
    const uint64_t broken_line = std::exchange(broken_line_, 0);
    const OrderText text = header_.text_of(record.fields);
    const bool is_list = !text.link_id.empty();
    const std::string_view key = is_list                 ? text.link_id
                                 : text.postings.empty() ? ""
                                                         : text.payment_id;
    if (key == key_ && is_list == is_list_) return {};
    if (auto put = put_step(); !put) return put;
    key_ = key, is_list_ = is_list, fault_.reset();
    if (!is_list) return {};
    if (broken_line != 0)
      spoil(Code::bad_argument, "this row may be linked to line " + std::to_string(broken_line) +
                                    ", which is rejected");
    const auto is_new = lists_.insert(key);
    if (!is_new) return is_new.error();
    if (*is_new) return {};
    return base::bad_argument("line " + std::to_string(record.line) +
                              ": expected the rows with link_id " + base::quoted(key) +
                              " to be consecutive. This run paid nothing");
  }

  // A book pays an id again after its window, and exports both payments. This book would replay
  // the second one or refuse it.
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
        "line " + std::to_string(row.line) + ": the payment in line " + std::to_string(first_line) +
        " also has the ID " + base::quoted(id) +
        ", but was booked at another position. This run paid nothing. Give one of "
        "the two a different ID, and update any related_id that refers to it");
  }

  void note(const service::NamedRequest& order, const PlannedRow& row) {
    const uint64_t number = parse_integer<uint64_t>(trim_blanks(row.own_id(header_))).value_or(UINT64_MAX);
    least_id_ = std::min(least_id_, number);
    greatest_id_ = std::max(greatest_id_, number);
    if (!order.has_own_id()) plan_.bare_void_line = row.line;
    if (!options_.ids_as_written) changed_ids_.add(row.line, order);
    if (!options_.opens_accounts && !options_.only_checks) return;
    for (const service::NamedPosting& posting : order.postings)
      if (posting.side == Side::credit) named_.push_back({posting.account, row.ledger});
  }

  void note_new_accounts() {
    for (const PlannedAccount& account : named_) {
      if (plan_.new_account_places.contains(account.id.value) || book_.find_account(account.id))
        continue;
      if (!room_) {
        room_ = count_account_room(book_, options_.may_book_grow);
        if (book_.find_account(account.id)) continue;  // by another run, and counted in the status
      }
      is_book_full_ |= plan_.new_accounts.size() == *room_;
      if (plan_.new_accounts.size() == *room_) continue;
      plan_.new_account_places[account.id.value] = static_cast<uint32_t>(plan_.new_accounts.size());
      plan_.new_accounts.push_back(account);
    }
  }

  // A fault stays for the rows of the step that are still to come.
  Result<void> put_step() {
    if (step_.rows.empty()) return {};
    if (has_steps_ && !fault_) {
      const auto made = make_requests(step_, header_, plan_.ledgers, requests_);
      if (!made) fault_ = made.error();
    }
    if (fault_) {
      for (PlannedRow& row : step_.rows)
        if (row.reject == Code{}) row.reject = fault_->code, row.detail = fault_->detail;
    } else {
      note_new_accounts();
    }
    step_.encode(bytes_);
    step_.rows.clear(), named_.clear();
    if (key_.empty()) fault_.reset();
    return plan_.steps.add(bytes_);
  }

  Plan& plan_;
  const FileHeader& header_;
  const PlanOptions& options_;
  service::LedgerService& book_;
  RowJudge judge_;
  AccountNames account_names_;
  ChangedIds changed_ids_;
  TotalsRows totals_rows_;
  uint64_t least_id_ = UINT64_MAX;
  uint64_t greatest_id_ = 0;
  SpoolMap lists_, exported_ids_;
  bool has_steps_ = false, is_book_full_ = false;
  std::optional<uint64_t> room_;  // for accounts
  uint64_t broken_line_ = 0;
  uint64_t junk_rows_ = 0;
  std::string first_junk_;

  // The step in the making.
  Step step_;
  std::string key_;  // its link id, or the payment id of its postings; empty: it has one row
  bool is_list_ = false;
  std::optional<Error> fault_;
  std::vector<PlannedAccount> named_;
  std::vector<service::NamedRequest> requests_;
  std::string bytes_;
};

}  // namespace

size_t HashOfId::operator()(const ExternalId& id) const {
  const ExternalId form = id.canonical();
  return base::hash_bytes(form.words().data(), sizeof(form.words()),
                          static_cast<uint64_t>(form.kind()));
}

void Plan::doubt(std::string warning) {
  ++doubts;
  warnings.push_back(std::move(warning));
}

void Plan::doubt_row(uint64_t line, const std::string& warning) {
  ++doubts;
  if (++row_doubts <= row_doubts_shown_max)
    warnings.push_back("line " + std::to_string(line) + ": " + warning);
}

uint64_t count_account_room(const service::LedgerService& book, bool may_book_grow) {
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

Result<Plan> make_plan(const std::string& path, const PlanOptions& options, service::LedgerService& book) {
  constexpr uint64_t kRowDoubtsShown = 100;
  Plan plan;
  plan.row_doubts_shown_max = options.only_checks ? UINT64_MAX : kRowDoubtsShown;
  plan.has_chosen_statuses = !options.file.payable_statuses.empty();
  plan.ledgers = book.ledgers();
  plan.in_ledger.resize(plan.ledgers.size());
  Planner planner(plan, options, book);
  const auto read = read_payment_file(
      path, options.file, plan.form, [&](const CsvRecord& record) { return planner.take(record); });
  if (!read) return read.error();
  if (auto finished = planner.finish(); !finished) return finished.error();
  return plan;
}

Result<void> read_steps(const Plan& plan, const std::function<Result<void>(Step&)>& visit) {
  Step step;
  for (SpoolReader steps(plan.steps.file(), 0, plan.steps.bytes()); !steps.is_at_end();) {
    const auto bytes = steps.next();
    if (!bytes) return bytes.error();
    show_progress("checking", steps.offset(), plan.steps.bytes());
    step.decode(*bytes);
    if (auto visited = visit(step); !visited) return visited;
  }
  return {};
}

Result<void> rewrite_steps(Plan& plan, const std::function<void(Step&)>& change) {
  Spool changed;
  std::string bytes;
  auto read = read_steps(plan, [&](Step& step) {
    change(step);
    step.encode(bytes);
    return changed.add(bytes);
  });
  if (!read) return read;
  plan.steps = std::move(changed);
  return plan.steps.flush();
}

}  // namespace casbook::files
