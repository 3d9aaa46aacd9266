#include "files/plan/unread_columns.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/headings.h"
#include "files/formats/regional_formats.h"
#include "files/plan/account_names.h"
#include "files/plan/due_rows.h"
#include "support/shell_word.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

struct Finding {
  std::string text;  // empty if the column is harmless
  bool is_clear = false;
};

std::string cite(std::string_view cell, uint64_t line) {
  return base::quoted(cell) + " in line " + std::to_string(line);
}

// Returns whether the cell has two hyphens, or a year of this century outside an amount.
bool may_be_date(std::string_view cell) {
  std::vector<std::string_view> numbers;
  for (size_t at = 0; (at = cell.find_first_of("0123456789", at)) != cell.npos;
       at += numbers.back().size())
    numbers.push_back(cell.substr(at, cell.find_first_not_of("0123456789", at) - at));
  const auto is_year = [](std::string_view number) {
    return (number.size() == 4 || number.size() == 8) &&
           number.substr(number.size() - 4, 2) == "20";
  };
  const bool is_amount =
      numbers.size() == 2 && numbers[0].size() + numbers[1].size() + 1 == cell.size();
  return std::ranges::count(cell, '-') == 2 ||
         (!is_amount && std::ranges::any_of(numbers, is_year));
}

class DateColumn {
 public:
  DateColumn(const std::string& heading, const std::string& order)
      : says_due_(is_due_heading(heading)), order_(order) {}

  void add(std::string_view cell, uint64_t line, bool is_new, const DueRows& dates) {
    ++values_;
    const uint64_t known = forms_[0].dates + forms_[1].dates;
    for (Form& form : forms_) {
      const bool is_dotted = cell.substr(0, 3).find('.') != cell.npos;
      const std::string_view order = !order_.empty() ? order_ : is_dotted ? "dmy" : form.order;
      const auto time = to_iso_time(cell, order, DateForms::all);
      const auto time_ms = parse_time(*time);
      form.dates += time_ms.has_value();
      // A later day is more likely a birth date, an expiry or no date at all.
      if (time_ms && is_new && form.future.empty() && (says_due_ || *time_ms < in_a_year_ms_) &&
          dates.is_later_day(*time))
        form.future = cite(cell, line);
    }
    if (says_due_ && is_new && may_be_date(cell) && unreadable_.empty() &&
        known == forms_[0].dates + forms_[1].dates)
      unreadable_ = "the unreadable date " + cite(cell, line);
  }

  // The order of day and month that reads more of the values counts. In a tie, both do.
  Finding judge() const {
    const Form& first = forms_[forms_[1].dates > forms_[0].dates ? 1 : 0];
    const Form& second = forms_[forms_[1].dates >= forms_[0].dates ? 1 : 0];
    const std::string& future = first.future.empty() ? second.future : first.future;
    if (future.empty() || !has_dates()) return {unreadable_};
    return {"the future date " + future,
            says_due_ && !first.future.empty() && !second.future.empty()};
  }

  bool has_dates() const { return 2 * std::max(forms_[0].dates, forms_[1].dates) >= values_; }

 private:
  struct Form {
    std::string_view order;
    uint64_t dates = 0;
    std::string future{};
  };

  bool says_due_;
  std::string_view order_;
  int64_t in_a_year_ms_ = base::wall_clock_ms() + 366 * kDayMs;
  uint64_t values_ = 0;
  std::string unreadable_;
  std::array<Form, 2> forms_{{{"dmy"}, {"mdy"}}};
};

// Two payees with one account number differ in the codes of their banks.
class BankColumn {
 public:
  explicit BankColumn(const std::string& heading) : says_bank_(mentions_bank(heading)) {}

  // `account` is empty if it needs no bank.
  void add(std::string_view cell, uint64_t line, const std::string& account, bool is_opened) {
    certainty_ = std::min(certainty_, compare_with_bank_codes(cell));
    if (account.empty() || (certainty_ == Certainty::none && !says_bank_)) return;
    const auto& [code, first_line] = firsts_.try_emplace(account, cell, line).first->second;
    std::string& clash = is_opened ? clash_in_new_ : clash_in_open_;
    if (code == cell || !clash.empty()) return;
    // Two numbers of one series begin alike, and the codes of two banks mostly do not.
    if (code.starts_with(cell.substr(0, 2))) certainty_ = std::min(certainty_, Certainty::possible);
    clash = cite(code, first_line) + " and " + cite(cell, line) +
            ", but both rows pay the account " + base::quoted(account);
  }

  Finding judge() const {
    const bool is_clear = says_bank_ || certainty_ == Certainty::certain;
    if (!is_clear && certainty_ == Certainty::none) return {};
    if (!clash_in_new_.empty()) return {clash_in_new_, is_clear};
    return {is_clear ? clash_in_open_ : ""};
  }

 private:
  bool says_bank_;
  Certainty certainty_ = Certainty::certain;
  std::unordered_map<std::string, std::pair<std::string, uint64_t>> firsts_;  // by account
  std::string clash_in_new_;
  std::string clash_in_open_;
};

struct UnreadColumn {
  size_t place = 0;
  DateColumn dates;
  BankColumn banks;
};

std::vector<UnreadColumn> list_unread_columns(const Plan& plan, const FileOptions& options) {
  const FileHeader& header = plan.form.header;
  std::vector<UnreadColumn> columns;
  if (plan.form.separator == 0 || header.is_export) return columns;
  for (size_t i = header.is_of_rejects ? std::size(kRejectColumns) : header.supplied;
       i < header.columns.size(); ++i) {
    const FileColumn& column = header.columns[i];
    if (!column.part && !column.name.ends_with(kNotRead) && column.name != kBatchColumn &&
        std::ranges::count(header.possible_due_dates, i) == 0)
      columns.push_back({i, {column.name, options.dates}, BankColumn(column.name)});
  }
  return columns;
}

Result<void> report(Plan& plan, size_t place, const Finding& finding, const char* meaning) {
  if (finding.text.empty()) return {};
  const std::string& heading = plan.form.header.columns[place].name;
  const std::string word = shell_word(heading);
  const std::string text = "the column " + base::quoted(heading) + " is not read. It has " +
                           finding.text + (finding.is_clear ? ". This run paid nothing" : "") +
                           ". If it says " + meaning + word + ". Otherwise pass --ignore-column " +
                           word;
  if (finding.is_clear) return base::bad_argument(text);
  plan.doubt(text);
  return {};
}

}  // namespace

Result<void> judge_columns(Plan& plan, const PlanOptions& options,
                           const std::vector<bool>& is_new) {
  const FileHeader& header = plan.form.header;
  const DueRows dates(plan, options.file);
  std::vector<UnreadColumn> columns = list_unread_columns(plan, options.file);
  if (columns.empty() && !header.has(&OrderText::status) && header.possible_statuses.empty())
    return {};
  const bool judges_dates = !header.has(&OrderText::execution_date) &&
                            std::ranges::count(options.file.columns, "execution_date=") == 0;
  const bool judges_banks =
      options.file.bank_codes != "ignore" && !header.has(&OrderText::credit_bank);
  size_t place = 0;
  auto done = read_steps(plan, [&](const Step& step) {
    const bool is_new_step = is_new.at(place++);
    for (const PlannedRow& row :
         std::span(step.rows).first(step.is_rejected() ? 0 : step.rows.size())) {
      if (is_new_step) dates.doubt_paid_status(row);
      const std::string_view payee = header.text_of(row.fields).credit_account;
      const std::string account = judges_banks && needs_bank(payee) ? key_of(payee) : "";
      const bool is_opened = options.opens_accounts && !account.empty() &&
                             plan.new_account_places.contains(AccountId::parse(payee)->value);
      for (UnreadColumn& column : columns) {
        const std::string_view cell =
            column.place < row.fields.size() ? trim_blanks(row.fields[column.place]) : "";
        if (cell.empty()) continue;
        column.dates.add(cell, row.line, is_new_step && judges_dates, dates);
        column.banks.add(cell, row.line, account, is_opened);
      }
    }
    return Result<void>();
  });
  for (const UnreadColumn& column : columns) {
    if (done)
      done = report(plan, column.place, column.dates.judge(),
                    "when a row is due, pass --column execution_date=");
    if (done && !column.dates.has_dates())
      done = report(plan, column.place, column.banks.judge(),
                    "at which bank an account is, pass --column credit_bank=");
  }
  return done;
}

}  // namespace casbook::files
