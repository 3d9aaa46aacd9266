#include "files/reports/rejects_advice.h"

#include "files/plan/batch_ids.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

std::vector<std::string> advise_on_rejects(const Plan& plan, const ApplySummary& summary) {
  const FileHeader& header = plan.form.header;
  std::map<std::string, uint64_t> others = summary.reasons;
  const auto take = [&others](Code code) { return others.erase(code_name(code)) > 0; };
  std::vector<std::string> advice;
  std::string recorded;
  for (const Code code : kRecordedRefusals)
    if (take(code)) recorded.append(recorded.empty() ? "" : " or ").append(code_name(code));
  if (!recorded.empty())
    advice.push_back("a refusal with " + recorded +
                     " is recorded under its payment ID. Remove the cause, then apply the rejects "
                     "file with --retry-refused" +
                     (header.has(&OrderText::payment_kind)
                          ? ". A refused hold, capture or refund needs a new ID instead"
                          : ""));
  if (take(Code::payment_from_future))
    advice.emplace_back("for rows that are not due yet, apply the rejects file on their day");
  if (take(Code::payment_conflict))
    advice.emplace_back(
        "a row with payment_conflict may already be paid in another form. Check it with casbook "
        "payment show. If it corrects a refused row, keep its ID and pass --retry-refused");
  if (take(Code::payment_too_old))
    advice.emplace_back(
        "a row with payment_too_old may have been paid long ago. Check it with casbook payment "
        "show before you give it a new ID");
  // The command has its own message for these.
  take(Code::outcome_unknown);
  take(Code::not_leader);
  if (header.has(&OrderText::status))
    advice.emplace_back("the rejects file has the status column, so it needs --pay-status too");
  // Only a row's status is a reason of this kind that needs no correction.
  if (header.has(&OrderText::status) && !header.has_steps()) take(Code::bad_argument);
  if (others.empty()) return advice;
  const std::string rows = advice.empty() ? "" : "for the other rows, ";
  advice.push_back(rows + (has_batch_ids(header)
                               ? "remove the causes or correct the original file, then apply that "
                                 "file again with the same --batch"
                               : "remove the causes or correct the rows, keep their IDs, and apply "
                                 "the rejects file"));
  return advice;
}

}  // namespace casbook::files
