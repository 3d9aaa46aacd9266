#include "cli/apply/dry_run.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "cli/apply/apply_accounts.h"
#include "cli/apply/paid_before.h"

namespace casbook::cli {

Result<Forecast> run_dry(const ApplyArguments& arguments, const ApplyTarget& target,
                         const Plan& plan, RejectsFile& rejects, const UnpaidSink& sink) {
  const auto book = target.observe();
  if (!book) return book.error();
  auto opening = options_by_ledger(plan, arguments.limits);
  if (!opening) return opening.error();
  if (!arguments.plan.opens_accounts) opening->clear();
  return forecast(plan, target, **book, *opening, rejects, sink);
}

Result<void> hold_back_failing_retries(const ApplyArguments& arguments, const ApplyTarget& target,
                                       Plan& plan, std::span<const uint64_t> retries) {
  CASBOOK_ASSERT(std::ranges::is_sorted(retries));
  if (retries.empty()) return {};
  std::map<uint64_t, Error> failing;
  RejectsFile unlisted("");
  const auto would = run_dry(arguments, target, plan, unlisted,
                             [&](uint64_t place, const Step&, const Error& why) {
                               if (std::ranges::binary_search(retries, place))
                                 failing.emplace(place, why);
                             });
  if (!would) return would.error();
  uint64_t place = 0;
  return rewrite_steps(plan, [&](Step& step) {
    if (const auto found = failing.find(place++); found != failing.end())
      step.reject(found->second);
  });
}

Result<void> expect_all_payable(const ApplyArguments& arguments, const ApplyTarget& target,
                                const Plan& plan) {
  uint64_t rows = 0;
  std::string first;
  RejectsFile unlisted("");
  const auto would =
      run_dry(arguments, target, plan, unlisted, [&](uint64_t, const Step& step, const Error& why) {
        if (is_paid_before(step)) return;
        if (rows == 0) first = describe_unpaid(step.rows[0].line, why);
        rows += step.rows.size();
      });
  if (!would) return would.error();
  if (rows == 0) return {};
  return base::bad_argument("--check-first: " + std::to_string(rows) + " of the " +
                            std::to_string(plan.rows) +
                            " rows would not be paid, so this run paid nothing. The first is " +
                            first + ". To list them all, pass --check --rejects PATH instead");
}

}  // namespace casbook::cli
