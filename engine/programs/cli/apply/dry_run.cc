#include "cli/apply/dry_run.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "files/matching/lost_ids.h"
#include "files/sending/apply_accounts.h"

namespace casbook::cli {

Result<files::Forecast> run_dry(const ApplyArguments& arguments, const ApplyTarget& target,
                                const files::Plan& plan, files::RejectsFile& rejects,
                                const files::StepSink& sink) {
  const auto book = target.observe();
  if (!book) return book.error();
  auto opening = files::options_by_ledger(plan, arguments.limits);
  if (!opening) return opening.error();
  if (!arguments.plan.opens_accounts) opening->clear();
  return files::forecast(plan, **book, *opening, rejects, sink);
}

Result<void> hold_back_failing_retries(const ApplyArguments& arguments, const ApplyTarget& target,
                                       files::Plan& plan, std::span<const uint64_t> retries) {
  CASBOOK_ASSERT(std::ranges::is_sorted(retries));
  if (retries.empty()) return {};
  std::map<uint64_t, Error> failing;
  files::RejectsFile unlisted("");
  const auto would = run_dry(arguments, target, plan, unlisted,
                             [&](uint64_t place, const files::Step&, const Error* why) {
                               if (why && std::ranges::binary_search(retries, place))
                                 failing.emplace(place, *why);
                             });
  if (!would) return would.error();
  uint64_t place = 0;
  return files::rewrite_steps(plan, [&](files::Step& step) {
    if (const auto found = failing.find(place++); found != failing.end())
      step.reject(found->second);
  });
}

Result<void> expect_all_payable(const ApplyArguments& arguments, const ApplyTarget& target,
                                const files::Plan& plan) {
  uint64_t rows = 0;
  std::string first;
  files::RejectsFile unlisted("");
  const auto would = run_dry(arguments, target, plan, unlisted,
                             [&](uint64_t, const files::Step& step, const Error* why) {
                               if (!why || files::is_rejected_as_paid(step)) return;
                               if (rows == 0)
                                 first = files::describe_unpaid(step.rows[0].line, *why);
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
