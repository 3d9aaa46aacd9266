#include "service/history/gap_text.h"

#include "support/time_text.h"

namespace casbook::service {

std::string describe_gaps(past::Past& past) {
  std::string text;
  bool is_all_dropped = true;
  for (const past::Gap& gap : past.list_gaps()) {
    is_all_dropped &= gap.is_dropped;
    text += text.empty() ? "this host is missing the records " : ", and ";
    text += std::to_string(gap.first_lsn) + " to " + std::to_string(gap.last_lsn);
    if (gap.before_ms) text += " from " + format_time(gap.before_ms);
    if (gap.behind_ms) text += " until " + format_time(gap.behind_ms + 1);
  }
  if (text.empty()) return text;
  if (is_all_dropped) return text + ". They were deleted with casbook journal drop-history";
  if (past.book().activity().cluster.clustered)
    return text +
           ". With journal.archive = true, a host fetches the records that another host has, and "
           "casbook health warns until it has them";
  return text +
         ". Old records are kept only with journal.archive = true or casbook serve --archive";
}

Error explain_past(past::Past& past, Error error) {
  if (error.code != Code::past_missing) return error;
  if (std::string gaps = describe_gaps(past); !gaps.empty()) error.detail = std::move(gaps);
  return error;
}

}  // namespace casbook::service
