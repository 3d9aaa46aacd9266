// Reads a table of accounts with their balances, such as the output of `account list --csv`.
#include "files/import/account_import.h"

#include <format>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/table_reader.h"
#include "files/plan/account_names.h"
#include "files/plan/changed_ids.h"
#include "files/plan/totals_rows.h"
#include "support/csv_cell.h"

namespace casbook::files {

namespace {

// The amounts come last.
enum Field : size_t {
  kId,
  kLedger,
  kCode,
  kState,
  kSide,
  kPosition,
  kBalance,
  kAvailable,
  kDebit,
  kCredit,
  kHeld,
  kMin,
  kMax,
  kFields
};

constexpr std::pair<const char*, const char*> kFieldNames[kFields] = {
    {"account", "account id, id, account number"},
    {"ledger", "currency, currency code, ccy"},
    {"code", ""},
    {"state", "status"},
    {"side", "dr cr, d c, debit credit"},
    {"position", ""},  // of casbook's own list
    {"balance", "opening balance, closing balance, closing"},
    {"available", "available balance"},
    {"debit", "debits, dr, debit balance"},
    {"credit", "credits, cr, credit balance"},
    {"held", ""},
    {"min_available", ""},
    {"max_available", ""}};

using Amounts = std::array<std::optional<Amount>, kFields>;

// Whether some amounts could be in minor units.
struct UnitEvidence {
  bool has_money = false;
  bool has_decimals = false;
};

// What the rows of one ledger have shown so far.
struct LedgerSums {
  uint64_t rows = 0;
  std::array<Sum, kFields> sums{};
  std::array<Subtotals, kFields> subtotals{};
  UnitEvidence balances;
  UnitEvidence limits;  // and what is held

  bool lacks_unit() const {
    return !balances.has_decimals &&
           (balances.has_money || (limits.has_money && !limits.has_decimals));
  }
};

class AccountsReader {
 public:
  AccountsReader(AccountsFile& file, const PlanOptions& options, ImportOptions import,
                 client::CommandBook& book)
      : file_(file),
        options_(options),
        import_(import),
        book_(book),
        changed_ids_(book),
        in_ledger_(file.ledgers.size()) {}

  Result<void> read(InputFile& input) {
    for (const auto& [name, spellings] : kFieldNames)
      known_.push_back({name, list_spellings(spellings),
                        known_.size() < kBalance ? Cells::name : Cells::amount});
    known_[kId].is_needed = true;
    known_[kLedger].is_needed = options_.file.ledger.empty();
    known_[kLedger].option = "--ledger NAME";
    TableReader table(input, options_.file);
    const auto headings = table.find_header(known_);
    if (!headings) return headings.error();
    is_own_ = std::ranges::all_of(
        std::array{"available", "held", "position"},
        [&](const char* name) { return std::ranges::contains(*headings, name); });
    if (!is_own_) known_[kPosition].name.clear();
    auto columns = table.survey(
        map_columns(*headings, known_, options_.file.columns, options_.file.ignored_columns),
        is_own_);
    if (!columns) return columns.error();
    columns_ = std::move(*columns);
    for (size_t i = 0; i < columns_.size(); ++i)
      if (columns_[i].known) places_[columns_[i].known - known_.data()] = i;
    auto done = expect_one_kind_of_balance();
    if (done) done = table.read_rows([this](CsvRecord& record) { return take_row(record); });
    if (done) done = changed_ids_.check();
    const bool lacks_unit = std::ranges::any_of(in_ledger_, &LedgerSums::lacks_unit);
    return done && lacks_unit && options_.file.units.empty() ? refuse_whole_numbers() : done;
  }

 private:
  Result<void> expect_one_kind_of_balance() const {
    const bool has_balance = places_[kBalance] || places_[kAvailable];
    const bool has_pair = places_[kDebit] || places_[kCredit];
    if (has_pair && has_balance)
      return base::bad_argument(
          "header: both a balance and the columns debit and credit may be meant. Ignore the "
          "turnover with --column debit= --column credit=, or the balance with --column balance=");
    if (has_pair && !(places_[kDebit] && places_[kCredit]))
      return base::bad_argument("header: expected both columns debit and credit, or neither");
    if (has_pair + places_[kSide].has_value() + import_.is_debit_positive <= 1) return {};
    return base::bad_argument(
        "header: expected only one of --debit-positive, a column side, and the columns debit and "
        "credit");
  }

  std::string_view find_cell(const CsvRecord& record, Field field) const {
    return places_[field] ? trim_blanks(record.fields[*places_[field]]) : "";
  }

  Result<void> take_row(CsvRecord& record) {
    const auto taken = read_row(record);
    return taken ? taken : refuse_line(record.line, taken.error().detail);
  }

  Result<void> read_row(const CsvRecord& record) {
    ImportedAccount account{.line = record.line};
    const std::string_view cell = find_cell(record, kId);
    account.id = is_own_ ? unescape_cell(cell) : std::string(cell);
    const auto id = AccountId::parse(account.id);
    const bool is_checked = !options_.ids_as_written && !is_own_;
    const bool is_total =
        cell.empty() || (is_checked && is_total_label(cell) && !(id && book_.find_account(*id)));
    const auto amounts = read_amounts(record, is_total, account);
    if (!amounts) return amounts.error();
    if (is_total) return check_total(record, *amounts, account);
    if (record.problem) return base::bad_argument(record.problem);
    auto done = expect_whole_end(record);
    if (done) done = add_id(account, is_checked);
    if (done) done = take_money(*amounts, account);
    if (done) done = read_state(record, account);
    if (done) file_.accounts.push_back(std::move(account));
    return done;
  }

  // At the very end of the file, an amount must not be shorter than all those above it, and only an
  // IBAN shows that an account is complete.
  Result<void> expect_whole_end(const CsvRecord& record) {
    const std::string_view last = trim_blanks(record.fields.back());
    const size_t length =
        last.empty() ? 0 : last.size() - std::min(last.find_last_of(".,"), last.size() - 1);
    const bool is_short = columns_.back().has(Cells::amount) && length < least_end_.value_or(0);
    least_end_ = std::min(least_end_.value_or(length), length);
    if (record.has_line_end || record.is_last_field_quoted) return {};
    if (!is_short && (places_[kId] != columns_.size() - 1 || is_valid_iban(last))) return {};
    return base::bad_argument("the file ends without a newline, so " + base::quoted(last) +
                              " may be truncated. If it is complete, add a newline after it");
  }

  Result<void> add_id(const ImportedAccount& account, bool is_checked) {
    AccountId id;
    if (auto parsed = parse_id("account", account.id, id); !parsed) return parsed;
    if (!options_.ids_as_written) changed_ids_.add_account(account.line, "account", id);
    if (auto sound = expect_check_digits(account.id);
        !sound && is_checked && !book_.find_account(id))
      return sound;
    const auto [first, is_new] =
        file_.places.try_emplace(key_of(account.id), file_.accounts.size());
    if (is_new) return {};
    return base::bad_argument("the account " + base::quoted(account.id) + " is also in line " +
                              std::to_string(file_.accounts[first->second].line));
  }

  Result<std::optional<Amount>> read_cell(const CsvRecord& record, Field field, uint32_t place) {
    const LedgerInfo& ledger = file_.ledgers[place];
    const std::string_view cell = find_cell(record, field);
    if (cell.empty() && field == kMin) return AccountLimits{}.min_available;
    if (cell.empty() || (field >= kMin && cell == "none")) return std::optional<Amount>();
    // The accounting format of a spreadsheet shows zero as a dash.
    std::string zero(cell);
    std::ranges::replace(zero, '-', '0');
    const bool is_dash = cell.find_first_of("0123456789") == cell.npos && cell.contains('-');
    const CellFormat& format = columns_[*places_[field]].format;
    const auto plain = read_amount(is_dash ? zero : cell, format, ledger);
    const auto amount = plain ? parse_signed_amount(*plain, ledger.scale) : plain.error();
    if (!amount) return base::bad_argument(known_[field].name + ": " + amount.error().detail);
    UnitEvidence& evidence = field < kHeld ? in_ledger_[place].balances : in_ledger_[place].limits;
    evidence.has_money |= *amount != 0 && ledger.scale > 0;
    evidence.has_decimals |= *amount != 0 && shows_major_units(cell, format, ledger.scale);
    return std::optional(*amount);
  }

  // Returns 1 if the row's balance is what the account has, and -1 if it is what it owes.
  Result<Amount> read_sign(const CsvRecord& record, const Amounts& amounts) const {
    if (!places_[kSide]) return import_.is_debit_positive ? -1 : 1;
    const std::string side = simplify_heading(find_cell(record, kSide));
    const Amount balance = amounts[kBalance].value_or(amounts[kAvailable].value_or(0));
    if (balance < 0)
      return base::bad_argument("balance: expected no sign beside a column of sides");
    if (side == "dr" || side == "d" || side == "debit") return -1;
    if (side == "cr" || side == "c" || side == "credit" || (side.empty() && balance == 0)) return 1;
    return bad_word("side", "Dr or Cr", find_cell(record, kSide));
  }

  // A totals row need not name the ledger of the row above it.
  Result<Amounts> read_amounts(const CsvRecord& record, bool is_total, ImportedAccount& account) {
    std::string name = unescape_cell(find_cell(record, kLedger));
    if (name.empty()) name = options_.file.ledger;
    auto ledger = find_ledger(file_.ledgers, name);
    if (is_total && name.empty() && !file_.accounts.empty()) ledger = file_.accounts.back().ledger;
    if (!ledger)
      return base::bad_argument("ledger: the book has no ledger " + base::quoted(name) +
                                ". Open it with casbook ledger open");
    account.ledger = *ledger;
    Amounts amounts;
    for (size_t field = kBalance; field < kFields; ++field) {
      const auto amount = read_cell(record, static_cast<Field>(field), *ledger);
      if (!amount) return amount.error();
      if (*amount == INT64_MIN && field < kHeld) return refuse_size();
      amounts[field] = *amount;
    }
    const auto sign = read_sign(record, amounts);
    if (!sign) return sign.error();
    for (const Field field : {kBalance, kAvailable})
      if (amounts[field]) *amounts[field] *= *sign;
    return amounts;
  }

  static Error refuse_size() {
    return base::bad_argument("balance: expected less than 2^63 minor units");
  }

  Result<void> check_total(const CsvRecord& record, const Amounts& amounts,
                           const ImportedAccount& row) {
    LedgerSums& above = in_ledger_[row.ledger];
    const auto has_amount = [](const std::optional<Amount>& one) { return one.has_value(); };
    if (std::none_of(&amounts[kBalance], &amounts[kMin], has_amount))
      return bad_word("account", "an ID, or a totals row with an amount", row.id);
    for (size_t field = kBalance; field < kMin; ++field) {
      const auto rows =
          above.subtotals[field].match(amounts[field].value_or(0), above.sums[field], above.rows);
      if (!amounts[field] || (rows && above.rows > 0 && (*rows > 1 || !row.id.empty()))) continue;
      if (row.id.empty()) return bad_word("account", "an ID, or the sum of the rows above", "");
      return base::bad_argument(std::format(
          "this totals row has {}, which is not a sum of the rows above. If {} is an account, pass "
          "--ids-as-written",
          base::quoted(find_cell(record, static_cast<Field>(field))), base::quoted(row.id)));
    }
    // If such a row were an account, the ledger's sum would show that only if it had money.
    const auto has_money = [](const std::optional<Amount>& one) { return one.value_or(0) != 0; };
    const bool is_proven =
        !import_.is_partial && std::any_of(&amounts[kBalance], &amounts[kHeld], has_money);
    if (!is_proven && !is_plain_total_label(row.id, file_.ledgers[row.ledger].name))
      file_.doubts.add(record.line, base::quoted(row.id) +
                                        " is taken for a totals row, and is not opened. If it is "
                                        "an account, pass --ids-as-written");
    file_.totals_lines.push_back(record.line);
    return {};
  }

  Result<void> take_money(const Amounts& amounts, ImportedAccount& account) {
    LedgerSums& above = in_ledger_[account.ledger];
    ++above.rows;
    for (size_t field = kBalance; field < kMin; ++field)
      above.sums[field] += amounts[field].value_or(0);
    account.held = amounts[kHeld].value_or(0);
    account.limits = {amounts[kMin], amounts[kMax]};
    Sum total = Sum{amounts[kCredit].value_or(0)} - amounts[kDebit].value_or(0);
    if (!places_[kDebit])
      total = amounts[kBalance] ? Sum{*amounts[kBalance]}
                                : Sum{amounts[kAvailable].value_or(0)} + account.held;
    const Sum available = total - account.held;
    if (account.held < 0) return base::bad_argument("held: expected no negative amount");
    if (total > INT64_MAX || available < -INT64_MAX) return refuse_size();
    account.available = static_cast<Amount>(available);
    if (amounts[kAvailable].value_or(account.available) != account.available)
      return base::bad_argument("balance: expected the sum of available and held");
    if (amounts[kMin].value_or(INT64_MIN) > amounts[kMax].value_or(INT64_MAX))
      return base::bad_argument("max_available: expected at least min_available");
    doubt_limits(account);
    return {};
  }

  // Reversed signs keep the sum of a ledger, but put its customers below their minimum.
  void doubt_limits(const ImportedAccount& account) {
    const uint32_t scale = file_.ledgers[account.ledger].scale;
    const AccountLimits& limits = account.limits;
    file_.doubts.cover(pack(account.id, account.ledger, account.available, account.held));
    const bool is_low = account.available < limits.min_available.value_or(INT64_MIN);
    if (!is_low && account.available <= limits.max_available.value_or(INT64_MAX)) return;
    file_.doubts.add(
        account.line,
        std::format("the account {} would have {} available, which is {} its limit of {}",
                    base::quoted(account.id), format_amount(account.available, scale),
                    is_low ? "below" : "above",
                    format_limit(is_low ? limits.min_available : limits.max_available, scale)));
  }

  Result<void> read_state(const CsvRecord& record, ImportedAccount& account) const {
    constexpr std::string_view kStates[] = {"open", "frozendebits", "frozencredits", "frozen",
                                            "closed"};
    std::string_view code = find_cell(record, kCode);
    if (code.ends_with(".0")) code.remove_suffix(2);  // as a script writes it beside empty cells
    const auto number = code.empty() ? 0 : parse_integer<uint32_t>(code);
    if (!number) return bad_word("code", "a whole number below 2^32", code);
    account.code = *number;
    const std::string_view cell = find_cell(record, kState);
    const std::string state = cell.empty() ? "open" : simplify_heading(cell);
    const auto* const known = std::ranges::find(kStates, state == "active" ? "open" : state);
    if (known == std::end(kStates))
      return bad_word("state", "open, closed, frozen, frozen:debits or frozen:credits", cell);
    account.is_closed = *known == "closed";
    account.frozen = static_cast<Frozen>(account.is_closed ? 0 : known - kStates);
    if (!account.is_closed || (account.available == 0 && account.held == 0)) return {};
    return base::bad_argument("state: expected a closed account to have no money");
  }

  AccountsFile& file_;
  const PlanOptions& options_;
  const ImportOptions import_;
  client::CommandBook& book_;
  ChangedIds changed_ids_;
  std::vector<KnownColumn> known_;  // by field
  std::vector<TableColumn> columns_;
  std::array<std::optional<size_t>, kFields> places_;
  std::vector<LedgerSums> in_ledger_;
  std::optional<size_t> least_end_;
  bool is_own_ = false;  // casbook wrote the file
};

}  // namespace

Error refuse_whole_numbers() {
  return base::bad_argument(
      "all amounts are whole numbers in a ledger, so their unit is unknown. Pass --units minor if "
      "100 means 1.00 EUR, or --units major if it means 100.00 EUR");
}

Result<AccountsFile> read_accounts_file(const std::string& path, const PlanOptions& options,
                                        ImportOptions import, client::CommandBook& book) {
  auto input = InputFile::open(path, options.file.encoding);
  if (!input) return input.error();
  AccountsFile file;
  file.ledgers = book.ledgers();
  if (options.only_checks) file.doubts.shown_max = UINT64_MAX;
  auto read = AccountsReader(file, options, import, book).read(*input);
  if (auto answered = book.check_answered(); !answered) return answered.error();
  return read ? Result(std::move(file)) : read.error();
}

}  // namespace casbook::files
