#include "files/plan/whole_file.h"

#include <limits>
#include <optional>

#include "base/quote.h"
#include "base/shell_word.h"

namespace casbook::files {

namespace {

constexpr const char* kNothingPaid =
    ". The file is truncated, or it is the wrong file. This run paid nothing";

Error bad_expectation(const std::string& option, const std::string& why) {
  return {.code = Code::bad_argument, .detail = option + ": " + why};
}

std::string plural(uint64_t count) {
  return std::to_string(count) + (count == 1 ? " row" : " rows");
}

class Totals {
 public:
  explicit Totals(const Plan& plan) : plan_(plan), expected_(plan.ledgers.size()) {}

  Result<void> take(const std::string& text) {
    const size_t end_of_name = text.rfind('=');
    const std::string amount = text.substr(end_of_name + 1);  // all of it when there is no name
    const auto place =
        end_of_name == text.npos ? find_only_ledger() : find_ledger(text.substr(0, end_of_name));
    if (!place) return place.error();
    const auto total = parse_signed_amount(amount, plan_.ledgers[*place].scale);
    if (!total) return bad_expectation("--expect-total", total.error().detail);
    if (expected_[*place])
      return bad_expectation("--expect-total", "given twice for " + name_of(*place));
    expected_[*place] = *total;
    return {};
  }
  Result<void> compare() const {
    for (size_t place = 0; place < expected_.size(); ++place) {
      const LedgerRows& found = plan_.in_ledger[place];
      if (!expected_[place] && found.rows > 0)
        return bad_expectation("--expect-total", ask_for_each());
      if (!expected_[place]) continue;
      const bool is_beyond = found.total == std::numeric_limits<Amount>::max();
      if (*expected_[place] == found.total && !is_beyond) continue;
      return bad_expectation("--expect-total", "expected " + amount_in(place, *expected_[place]) +
                                                   ", but the file has " +
                                                   (is_beyond ? "at least " : "") +
                                                   amount_in(place, found.total) + kNothingPaid);
    }
    return {};
  }

 private:
  Result<size_t> find_ledger(const std::string& name) const {
    if (const auto place = plan_.find_ledger(name)) return size_t{*place};
    return bad_expectation("--expect-total", "the book has no ledger " + base::quoted(name));
  }
  // Returns the ledger that all rows share. Any ledger will do for a file without rows.
  Result<size_t> find_only_ledger() const {
    std::optional<size_t> only;
    for (size_t place = 0; place < plan_.ledgers.size(); ++place) {
      if (plan_.in_ledger[place].rows == 0) continue;
      if (only) return bad_expectation("--expect-total", ask_for_each());
      only = place;
    }
    if (plan_.ledgers.empty()) return bad_expectation("--expect-total", "the book has no ledger");
    return only.value_or(0);
  }
  std::string ask_for_each() const {
    std::string names;
    for (size_t place = 0; place < plan_.ledgers.size(); ++place)
      if (plan_.in_ledger[place].rows > 0)
        names += (names.empty() ? "" : " --expect-total ") + base::shell_word(name_of(place)) +
                 "=AMOUNT";
    return "expected a total for each ledger of the file: --expect-total " + names;
  }
  std::string amount_in(size_t place, Amount amount) const {
    return format_amount(amount, plan_.ledgers[place].scale) + " " + name_of(place);
  }
  const std::string& name_of(size_t place) const { return plan_.ledgers[place].name; }

  const Plan& plan_;
  std::vector<std::optional<Amount>> expected_;  // by place in Plan::ledgers
};

Result<void> check_last_row(const Plan& plan, const ExpectedFile& expected) {
  if (!plan.doubtful_end || expected.is_last_row_complete) return {};
  const DoubtfulEnd& end = *plan.doubtful_end;
  if (!expected.totals.empty() && !end.is_short_id) return {};
  return Error{.code = Code::bad_argument,
               .detail = "line " + std::to_string(end.line) +
                         ": the file ends without a newline, so the value " +
                         base::quoted(end.field) + " in column " + base::quoted(end.heading) +
                         " may be truncated. This run paid nothing. If the value is complete, "
                         "pass --last-row-complete" +
                         (end.is_short_id ? "" : ", or give the file's total with --expect-total")};
}

}  // namespace

Result<void> check_whole(const Plan& plan, const ExpectedFile& expected) {
  if (auto complete = check_last_row(plan, expected); !complete) return complete;
  if (expected.rows != kAnyRows && expected.rows != plan.rows)
    return bad_expectation("--expect-rows", "expected " + plural(expected.rows) +
                                                ", but the file has " + std::to_string(plan.rows) +
                                                kNothingPaid);
  if (expected.totals.empty()) return {};
  Totals totals(plan);
  for (const std::string& text : expected.totals)
    if (auto taken = totals.take(text); !taken) return taken;
  return totals.compare();
}

}  // namespace casbook::files
