// Reads a table of accounts with their balances, such as the output of `account list --csv`.
#include "files/import/account_import.h"

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/foreign_formats.h"
#include "files/formats/headings.h"
#include "files/formats/regional_formats.h"
#include "files/formats/table_reader.h"
#include "files/plan/changed_ids.h"
#include "support/csv_cell.h"

namespace casbook::files {

namespace {

enum Field : size_t {
  kId,
  kLedger,
  kBalance,
  kAvailable,
  kHeld,
  kMin,
  kMax,
  kCode,
  kState,
  kFields
};

// The first name of each column is the standard one.
constexpr std::array<std::string_view, 4> kFieldNames[kFields] = {
    {"account", "account id", "id", "account number"},
    {"ledger", "currency", "currency code", "ccy"},
    {"balance", "opening balance"},
    {"available", "available balance"},
    {"held"},
    {"min_available"},
    {"max_available"},
    {"code"},
    {"state", "status"}};

// Removes the sign of -5, 5-, €-5 or (5), and returns whether the amount had one.
bool take_minus(std::string& amount) {
  if (amount.starts_with('(') && amount.ends_with(')')) {
    amount = amount.substr(1, amount.size() - 2);
    return true;
  }
  for (const std::string_view minus : {"-", "\u2212"}) {
    const size_t at = amount.find(minus);
    if (at == amount.npos ||
        (amount.find_first_of("0123456789") < at && at + minus.size() != amount.size()))
      continue;
    amount.erase(at, minus.size());
    return true;
  }
  return false;
}

Error refuse_rivals(const std::string& column, const std::string& one, const std::string& other) {
  return base::bad_argument("header: both " + base::quoted(one) + " and " + base::quoted(other) +
                            " may be the column " + column + ". Choose one with --column " +
                            column + "=HEADING");
}

size_t count_decimals(std::string_view amount) {
  const size_t mark = amount.find_last_of(".,");
  return mark == amount.npos ? 0 : amount.size() - mark - 1;
}

class AccountsReader {
 public:
  AccountsReader(AccountsFile& file, const PlanOptions& options, service::LedgerService& book)
      : file_(file), options_(options), marks_(file.form, options.file), changed_ids_(book) {}

  Result<void> read(InputFile& input) {
    TableReader table(input, options_.file, file_.form);
    const auto count_named = [this](std::span<const std::string> headings) {
      const auto has = [&](Field field) { return find_places(headings, field).empty() ? 0U : 1U; };
      return has(kId) == 0 ? 0 : 1 + has(kLedger) + (has(kBalance) | has(kAvailable));
    };
    if (table.find_header(count_named, 3) == 0) {
      const std::string foreign = explain_foreign_file(input.text());
      return base::bad_argument(
          !foreign.empty() ? "FILE: " + foreign
                           : "header: the first 50 lines have no column account. If it has another "
                             "heading, pass --column account=HEADING");
    }
    auto done = take_header(table.header().fields);
    if (done) done = table.read_titles([this](CsvRecord& title) { return expect_title(title); });
    if (done) done = table.read_rows([this](CsvRecord& record) { return take_row(record); });
    return done ? changed_ids_.check() : done;
  }

 private:
  std::vector<size_t> find_places(std::span<const std::string> headings, Field field) const {
    std::vector<std::string_view> names(kFieldNames[field].begin(), kFieldNames[field].end());
    const std::string prefix = std::string(names[0]) + "=";
    for (const std::string& choice : options_.file.columns)
      if (choice.starts_with(prefix)) names = {std::string_view(choice).substr(prefix.size())};
    std::vector<size_t> places;
    for (const std::string_view name : names) {
      for (size_t i = 0; i < headings.size() && !name.empty(); ++i)
        if (simplify_heading(headings[i]) == simplify_heading(name)) places.push_back(i);
      if (!places.empty() && name == names[0]) break;
    }
    return places;
  }

  bool is_balance_chosen() const {
    return std::ranges::any_of(options_.file.columns, [](const std::string& choice) {
      return choice.starts_with("balance=") || choice.starts_with("available=");
    });
  }

  Result<void> take_header(const std::vector<std::string>& headings) {
    size_t chosen = 0;
    std::vector<std::string> unread = headings;
    for (size_t field = 0; field < kFields; ++field) {
      const std::string name(kFieldNames[field][0]);
      const auto choice = std::ranges::find_if(options_.file.columns, [&](const std::string& one) {
        return one.starts_with(name + "=");
      });
      const bool is_chosen = choice != options_.file.columns.end();
      chosen += is_chosen;
      const std::vector<size_t> places = find_places(headings, static_cast<Field>(field));
      if (places.size() > 1) return refuse_rivals(name, headings[places[0]], headings[places[1]]);
      if (places.empty() && is_chosen && !choice->ends_with('='))
        return base::bad_argument("--column: the file has no column for " + base::quoted(*choice));
      if (places.empty()) continue;
      places_[field] = places[0];
      unread[places[0]].clear();
    }
    if (chosen < options_.file.columns.size())
      return base::bad_argument(
          "--column: expected COLUMN=HEADING, at most once for each COLUMN. See casbook account "
          "import --help for the columns");
    if (!places_[kLedger] && options_.file.ledger.empty())
      return base::bad_argument("header: expected a column ledger, or else --ledger NAME");
    is_escaped_ = places_[kAvailable] && places_[kHeld] && std::erase(unread, "position") > 0;
    std::erase(unread, "");
    const bool has_balance = places_[kBalance] || places_[kAvailable];
    for (const std::string& heading : unread)
      if (!is_balance_chosen() && (!has_balance || simplify_heading(heading).ends_with("balance")))
        return base::bad_argument(
            "header: the column " + base::quoted(heading) +
            " may have the balances. Choose them with --column balance=HEADING, or none with "
            "--column balance=");
    file_.unread_headings = std::move(unread);
    for (width_ = headings.size(); trim_blanks(headings[width_ - 1]).empty();) --width_;
    return {};
  }

  std::string_view find_cell(const CsvRecord& record, Field field) const {
    const size_t place = places_[field].value_or(SIZE_MAX);
    return place < record.fields.size() ? trim_blanks(record.fields[place]) : "";
  }

  // A spreadsheet that was sorted with its header has accounts above it.
  Result<void> expect_title(const CsvRecord& record) const {
    const auto is_number = [&](Field field) {
      return find_cell(record, field).find_first_of("0123456789") != std::string_view::npos;
    };
    const bool has_ledger = find_ledger(file_.ledgers, find_cell(record, kLedger)).has_value();
    if (record.fields.size() < std::max<size_t>(width_, 2) || find_cell(record, kId).empty() ||
        !(has_ledger || is_number(kBalance) || is_number(kAvailable)))
      return {};
    return refuse_line(record.line,
                       "this account is above the header. Move the header to the top of the file");
  }

  Result<void> take_row(CsvRecord& record) {
    show_progress("reading", file_.accounts.size(), 0);
    ImportedAccount account{.line = record.line};
    auto done = check_fields(record);
    if (done) done = read_id(record, account);
    if (done) done = read_money(record, account);
    if (done) done = read_state(record, account);
    if (auto sound = marks_.check(); !sound) return sound;
    if (!done) return refuse_line(record.line, done.error().detail);
    file_.accounts.push_back(std::move(account));
    return {};
  }

  Result<void> check_fields(const CsvRecord& record) {
    if (record.problem) return base::bad_argument(record.problem);
    for (const size_t place : record.stray_quotes)
      if (std::ranges::count(places_, place) > 0)
        return base::bad_argument("an unquoted field contains a quotation mark");
    if (first_width_ == 0) first_width_ = record.fields.size();
    const auto is_empty = [](const std::string& field) { return trim_blanks(field).empty(); };
    if (record.fields.size() < width_ ||
        (record.fields.size() > width_ && record.fields.size() != first_width_) ||
        !std::all_of(record.fields.begin() + static_cast<ptrdiff_t>(width_), record.fields.end(),
                     is_empty))
      return base::bad_argument("expected " + std::to_string(width_) + " fields, got " +
                                std::to_string(record.fields.size()));
    return expect_whole_end(record);
  }

  // An amount at the very end of the file must not be shorter than all those above it.
  Result<void> expect_whole_end(const CsvRecord& record) {
    const auto last = std::ranges::find(places_, record.fields.size() - 1) - places_.begin();
    if (last < static_cast<ptrdiff_t>(kBalance) || last > static_cast<ptrdiff_t>(kMax)) return {};
    const std::string_view amount = trim_blanks(record.fields.back());
    const size_t length = amount.empty() ? 0 : 1 + count_decimals(amount);
    if (!record.has_line_end && !record.is_last_field_quoted && length < least_end_.value_or(0))
      return base::bad_argument("the file ends without a newline, so " + base::quoted(amount) +
                                " may be truncated. If it is complete, add a newline after it");
    least_end_ = std::min(least_end_.value_or(length), length);
    return {};
  }

  Result<void> read_id(const CsvRecord& record, ImportedAccount& account) {
    const std::string_view cell = find_cell(record, kId);
    account.id = is_escaped_ ? unescape_cell(cell) : std::string(cell);
    AccountId id;
    if (auto parsed = parse_id("account", account.id, id); !parsed) return parsed;
    if (!options_.ids_as_written) changed_ids_.add_account(record.line, "account", id);
    const auto [first, is_new] =
        file_.places.try_emplace(key_of(account.id), file_.accounts.size());
    if (is_new) return {};
    return base::bad_argument("the account " + base::quoted(account.id) + " is also in line " +
                              std::to_string(file_.accounts[first->second].line));
  }

  Result<std::optional<Amount>> read_amount(const CsvRecord& record, Field field,
                                            const LedgerInfo& ledger) {
    std::string text(find_cell(record, field));
    if (text.empty() && field == kMin) return AccountLimits{}.min_available;
    if (text.empty() || (field >= kMin && text == "none")) return std::optional<Amount>();
    const char* const sign = take_minus(text) ? "-" : "";
    marks_.settle(text, ledger.name, record.line);
    const auto plain = read_settled_amount(trim_blanks(text), ledger.name, ledger.scale);
    const auto amount = plain ? parse_signed_amount(sign + *plain, ledger.scale) : plain.error();
    if (amount) return std::optional(*amount);
    return base::bad_argument(std::string(kFieldNames[field][0]) + ": " + amount.error().detail);
  }

  Result<void> read_money(const CsvRecord& record, ImportedAccount& account) {
    std::string name = unescape_cell(find_cell(record, kLedger));
    if (name.empty()) name = options_.file.ledger;
    const auto ledger = find_ledger(file_.ledgers, name);
    if (!ledger)
      return base::bad_argument("ledger: the book has no ledger " + base::quoted(name) +
                                ". Open it with casbook ledger open");
    account.ledger = *ledger;
    std::array<std::optional<Amount>, kFields> amounts;
    for (const Field field : {kBalance, kAvailable, kHeld, kMin, kMax}) {
      const auto amount = read_amount(record, field, file_.ledgers[*ledger]);
      if (!amount) return amount.error();
      amounts[field] = *amount;
    }
    account.held = amounts[kHeld].value_or(0);
    account.limits = {amounts[kMin], amounts[kMax]};
    const Sum total = amounts[kBalance] ? Sum{*amounts[kBalance]}
                                        : Sum{amounts[kAvailable].value_or(0)} + account.held;
    const Sum available = total - account.held;
    if (account.held < 0) return base::bad_argument("held: expected no negative amount");
    if (total > INT64_MAX || available < -INT64_MAX)
      return base::bad_argument("balance: expected less than 2^63 minor units");
    account.available = static_cast<Amount>(available);
    if (amounts[kAvailable].value_or(account.available) != account.available)
      return base::bad_argument("balance: expected the sum of available and held");
    if (amounts[kMin].value_or(INT64_MIN) > amounts[kMax].value_or(INT64_MAX))
      return base::bad_argument("max_available: expected at least min_available");
    return {};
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
  DecimalMarks marks_;
  ChangedIds changed_ids_;
  std::array<std::optional<size_t>, kFields> places_;
  size_t width_ = 0;  // without the last columns that have no heading
  size_t first_width_ = 0;
  std::optional<size_t> least_end_;
  bool is_escaped_ = false;  // casbook wrote the file
};

}  // namespace

Result<AccountsFile> read_accounts_file(const std::string& path, const PlanOptions& options,
                                        service::LedgerService& book) {
  auto input = InputFile::open(path, options.file.encoding);
  if (!input) return input.error();
  AccountsFile file;
  file.ledgers = book.ledgers();
  auto read = AccountsReader(file, options, book).read(*input);
  if (read) read = book.check_answered();
  return read ? Result(std::move(file)) : read.error();
}

}  // namespace casbook::files
