// The ordinary payments that give imported accounts their balances.
#include "files/import/account_import.h"

#include "base/error.h"
#include "base/id_spelling.h"
#include "base/quote.h"
#include "files/formats/table_reader.h"
#include "files/plan/repeated_ids.h"

namespace casbook::files {

namespace {

constexpr std::string_view kOpeningPrefix = "opening/";
constexpr std::string_view kHoldPrefix = "opening-hold/";
constexpr std::string_view kCounterPrefix = "opening-balances/";

// How the old payments move a balance from where it begins.
struct Path {
  Sum net = 0;
  Sum lowest = 0;
  Sum highest = 0;

  void move_by(Sum amount) {
    net += amount;
    lowest = std::min(lowest, net);
    highest = std::max(highest, net);
  }
};

std::string make_id(std::string_view prefix, const ImportedAccount& account) {
  return std::string(prefix) + base::canonical_text(AccountId::parse(account.id)->value);
}

bool is_amount(Sum sum) { return sum >= -INT64_MAX && sum <= INT64_MAX; }

class ImportPlanner {
 public:
  explicit ImportPlanner(ImportPlan& plan)
      : plan_(plan), file_(plan.file), paths_(file_.accounts.size()) {}

  Result<void> run(bool is_partial) {
    auto done = follow_payments();
    if (done) done = add_up(is_partial);
    if (!done) return done;
    begin_stage(ImportPlan::kOpenings, {});
    begin_stage(ImportPlan::kHolds, {"payment_kind", "hold_ttl"});
    counter_paths_.resize(file_.ledgers.size());
    for (size_t place = 0; place < paths_.size() && done; ++place) done = add_account(place);
    for (uint32_t ledger = 0; ledger < file_.ledgers.size() && done; ++ledger)
      done = add_counter_account(ledger);
    for (Plan& stage : plan_.stages)
      if (done) done = stage.steps.flush();
    return done;
  }

 private:
  std::string name_counter_account(uint32_t ledger) const {
    return std::string(kCounterPrefix) + file_.ledgers[ledger].name;
  }

  Result<void> follow_request(const service::NamedRequest& request) {
    if (request.terms.kind != PaymentKind::payment || request.is_balancing())
      return base::bad_argument(
          "payment_kind: expected a plain payment. Write a capture or a refund as the payment that "
          "it made, and leave out holds");
    for (const service::NamedPosting& posting : request.postings) {
      const auto place = file_.places.find(key_of(posting.spelling));
      if (place == file_.places.end())
        return base::bad_argument(posting.describe() + " is not in the file of accounts");
      const LedgerInfo& ledger = file_.ledgers[file_.accounts[place->second].ledger];
      if (ledger.name != posting.ledger)
        return base::bad_argument(posting.describe() + " is in the ledger " + ledger.name);
      const Sum amount = *request.parse_units(service::decimal_of(posting.amount), ledger.scale);
      paths_[place->second].move_by(posting.side == Side::debit ? -amount : amount);
    }
    if (const std::string id = request.id().value.text(); id.starts_with("opening"))
      taken_ids_.insert(id);
    return {};
  }

  Result<void> follow_step(const Plan& payments, const Step& step) {
    const FileHeader& header = payments.form.header;
    if (step.is_rejected()) return base::bad_argument(step.rows[0].detail);
    auto done = make_requests(step, header, payments.ledgers, requests_);
    for (const service::NamedRequest& request : requests_)
      if (done) done = follow_request(request);
    return done;
  }

  Result<void> follow_payments() {
    const Plan& payments = plan_.stages[ImportPlan::kPayments];
    RepeatedIds ids;
    auto read = read_steps(payments, [&](const Step& step) -> Result<void> {
      ids.add(payments.form.header, step, hash_id_text(step.rows[0].own_id(payments.form.header)),
              0);
      const auto followed = follow_step(payments, step);
      if (followed) return {};
      return refuse_step(ImportPlan::kPayments, step.rows[0].line, followed.error().detail);
    });
    const auto repeated = ids.list();
    if (!read || repeated.empty()) return read;
    return refuse_step(ImportPlan::kPayments, repeated[0].later,
                       "line " + std::to_string(repeated[0].earlier) + " has the same payment ID");
  }

  Result<void> add_up(bool is_partial) {
    plan_.remainders.resize(file_.ledgers.size());
    for (const ImportedAccount& account : file_.accounts)
      plan_.remainders[account.ledger] -= Sum{account.available} + account.held;
    for (size_t i = 0; i < file_.ledgers.size(); ++i)
      if (!is_partial && plan_.remainders[i] != 0)
        return base::bad_argument(
            "FILE: expected the balances of each ledger to add up to zero, but those of " +
            file_.ledgers[i].name + " add up to " +
            format_sum(-plan_.remainders[i], file_.ledgers[i].scale) +
            ". The file may be truncated, or lack the signs. If it has only a part of the ledger, "
            "pass --partial");
    return {};
  }

  void begin_stage(size_t stage, std::vector<std::string> headings) {
    headings.insert(headings.begin(),
                    {"payment_id", "debit_account", "credit_account", "amount", "ledger"});
    plan_.stages[stage].form.header = *parse_header(headings, {});
    plan_.stages[stage].ledgers = file_.ledgers;
  }

  Result<void> add_step(size_t stage, const ImportedAccount& account,
                        std::vector<std::string> fields) {
    if (taken_ids_.contains(fields[0]))
      return refuse_line(account.line, "an old payment has the ID " + base::quoted(fields[0]) +
                                           ", which the import needs for this account");
    step_.rows.resize(1);
    PlannedRow& row = step_.rows[0];
    row.line = account.line;
    row.ledger = account.ledger;
    row.amount = fields[3];
    row.fields = std::move(fields);
    step_.encode(bytes_);
    ++plan_.stages[stage].rows;
    return plan_.stages[stage].steps.add(bytes_);
  }

  Result<void> add_account(size_t place) {
    const ImportedAccount& account = file_.accounts[place];
    const LedgerInfo& ledger = file_.ledgers[account.ledger];
    const std::string counter = name_counter_account(account.ledger);
    const Path& path = paths_[place];
    // The other openings give the counter account its balance.
    const Sum opening =
        account.id == counter ? 0 : Sum{account.available} + account.held - path.net;
    const Sum lowest = std::min<Sum>(opening + path.lowest, account.available);
    const Sum highest = opening + path.highest;
    if (!is_amount(lowest) || !is_amount(highest))
      return refuse_line(account.line, "balance: the old payments take it beyond 2^63 minor units");
    AccountLimits& limits = plan_.interim_limits.emplace_back(account.limits);
    if (limits.min_available > lowest) limits.min_available = static_cast<Amount>(lowest);
    if (limits.max_available && *limits.max_available < highest)
      limits.max_available = static_cast<Amount>(highest);
    if (account.id == counter) limits = kNoLimits;
    plan_.has_opening.push_back(opening != 0 || taken_ids_.contains(make_opening_id(account)));
    counter_paths_[account.ledger].move_by(-opening);
    Result<void> added;
    if (opening != 0)
      added = add_step(ImportPlan::kOpenings, account,
                       {make_opening_id(account), opening < 0 ? account.id : counter,
                        opening < 0 ? counter : account.id,
                        format_sum(opening < 0 ? -opening : opening, ledger.scale), ledger.name});
    if (!added || account.held == 0) return added;
    return add_step(ImportPlan::kHolds, account,
                    {make_id(kHoldPrefix, account), account.id, "",
                     format_amount(account.held, ledger.scale), ledger.name, "hold", "forever"});
  }

  Result<void> add_counter_account(uint32_t ledger) {
    const Path& path = counter_paths_[ledger];
    if (!is_amount(path.lowest) || !is_amount(path.highest))
      return base::bad_argument("FILE: the running total of the ledger " +
                                file_.ledgers[ledger].name + " exceeds 2^63 minor units");
    if (path.lowest == path.highest) return {};
    const std::string id = name_counter_account(ledger);
    const auto [place, is_new] = file_.places.try_emplace(id, file_.accounts.size());
    if (!is_new && file_.accounts[place->second].ledger != ledger)
      return refuse_line(file_.accounts[place->second].line,
                         "ledger: expected " + file_.ledgers[ledger].name + " for this account");
    if (!is_new) return {};
    file_.accounts.push_back({.id = id, .ledger = ledger, .limits = kNoLimits});
    plan_.interim_limits.push_back(kNoLimits);
    plan_.has_opening.push_back(false);
    return {};
  }

  ImportPlan& plan_;
  AccountsFile& file_;
  std::vector<Path> paths_;          // of the file's own accounts
  std::vector<Path> counter_paths_;  // by ledger
  std::unordered_set<std::string> taken_ids_;
  std::vector<service::NamedRequest> requests_;
  Step step_;
  std::string bytes_;
};

}  // namespace

bool is_counter_account(std::string_view id) { return id.starts_with(kCounterPrefix); }

std::string make_opening_id(const ImportedAccount& account) {
  return make_id(kOpeningPrefix, account);
}

Error refuse_step(size_t stage, uint64_t line, const std::string& why) {
  const Error error = refuse_line(line, why);
  return stage == ImportPlan::kPayments ? base::bad_argument("--payments: " + error.detail) : error;
}

Result<ImportPlan> make_import_plan(AccountsFile file, Plan payments, bool is_partial) {
  ImportPlan plan{std::move(file)};
  plan.is_partial = is_partial;
  plan.stages[ImportPlan::kPayments] = std::move(payments);
  const auto planned = ImportPlanner(plan).run(is_partial);
  return planned ? Result(std::move(plan)) : planned.error();
}

}  // namespace casbook::files
