#include "service/history/history_query.h"

#include "base/error.h"
#include "book/ids/retry_id.h"
#include "book/posting_sums.h"
#include "history/account_ownership.h"
#include "history/calendar.h"
#include "support/notices.h"
#include "support/time_text.h"

namespace casbook::service {
namespace {

void warn_of_wrong_dates(const history::BookHistory& history) {
  for (const uint64_t lsn : history.doubtful_lsns())
    notify_user("warning: " + history::describe_doubtful_cut(lsn));
}

Result<uint64_t> find_lsn(history::BookHistory& history, const RequestedMoment& at) {
  if (at.before_ms) return history.find_cut(*at.before_ms);
  if (at.position > history.book().position())
    return base::bad_argument("the position is after the end of the log");
  const auto record = history.fetch(at.position);
  if (!record) return record.error();
  return at.position.lsn();
}

}  // namespace

Result<void> check_period(const AskedPeriod& asked) {
  if (asked.from_ms && asked.to_ms && *asked.to_ms <= *asked.from_ms)
    return base::bad_argument("--to: expected a later time than --from");
  return {};
}

Error refuse_gap(const std::string& gaps) {
  return base::error_of(Code::past_missing, "the output would be incomplete: " + gaps +
                                                ". To begin after the gap, pass --from");
}

Result<PeriodBounds> find_period(history::BookHistory& history, const AskedPeriod& asked) {
  if (auto checked = check_period(asked); !checked) return checked.error();
  auto period = history.find_period(asked.from_ms, asked.to_ms);
  if (!period) return explain_past(history, period.error());
  const bool is_behind_gap = !asked.from_ms && period->after != 0;
  PeriodBounds bounds{*period, is_behind_gap ? describe_gaps(history) : ""};
  warn_of_wrong_dates(history);
  return bounds;
}

bool PaymentSearch::takes(const PaymentInfo& payment) const {
  const auto is_about = [&](const PaymentId& one) {
    return payment.id == one || payment.related == one;
  };
  return payment.executed && (!id || is_about(*id) || is_about(book::make_retry_id(*id))) &&
         (!account || book::line_of(payment, account->index));
}

Result<void> PaymentSearch::read(history::BookHistory& history, history::Period period,
                                 const history::BookHistory::RecordSink& sink) const {
  const auto done = id        ? history.read_records_of(*id, period, sink)
                    : account ? history.read_records_of(*account, period, sink)
                              : history.read_records(period, sink);
  return done ? done : explain_past(history, done.error());
}

Result<void> expect_one_owner(history::BookHistory& history, Account account,
                              history::Period period) {
  const auto ownership = history::read_ownership(history.timeline(), account);
  const auto interval = ownership ? history::find_ownership_interval(*ownership, period.until + 1)
                                  : ownership.error();
  if (!interval) return explain_past(history, interval.error());
  if (interval->after <= period.after) return {};
  return base::error_of(
      Code::slot_moved,
      "the account came from group " + std::to_string(interval->source) +
          " within the period. Give a gateway's URL in place of the book, or a later --from");
}

Result<AccountBalance> read_opening(history::BookHistory& history, Account account,
                                    history::Period period) {
  const auto before = history.read_balances({&account, 1}, period.after);
  if (!before) return explain_past(history, before.error());
  return before->accounts.empty() ? AccountBalance{account} : before->accounts[0];
}

Result<BookSnapshot> read_past_balances(const std::string& book, const std::string& directory,
                                        std::span<const Account> accounts,
                                        const RequestedMoment& at, bool must_be_served) {
  auto history = history::BookHistory::open(book, directory);
  // A caller that cannot read the journal gets the ring's error for a position.
  if (!history && !at.before_ms)
    return base::error_of(Code::overrun, base::cause_of(history.error()));
  if (!history) return history.error();
  const auto lsn = find_lsn(*history, at);
  if (lsn && must_be_served)
    if (auto here = history->check_served(accounts.front(), *lsn); !here)
      return explain_past(*history, here.error());
  warn_of_wrong_dates(*history);
  auto balances = lsn ? history->read_balances(accounts, *lsn) : lsn.error();
  if (balances) return balances;
  Error error = explain_past(*history, balances.error());
  if (error.code == Code::past_missing && !at.before_ms) error.code = Code::overrun;
  return error;
}

std::string describe_gaps(history::BookHistory& history) {
  std::string text;
  bool is_all_dropped = true;
  for (const history::Gap& gap : history.list_gaps()) {
    is_all_dropped &= gap.is_dropped;
    text += text.empty() ? "this host is missing the records " : ", and ";
    text += std::to_string(gap.first_lsn) + " to " + std::to_string(gap.last_lsn);
    if (gap.before_ms) text += " from " + format_time(gap.before_ms);
    if (gap.behind_ms) text += " until " + format_time(gap.behind_ms + 1);
  }
  if (text.empty()) return text;
  if (is_all_dropped)
    return text +
           ". They were deleted with casbook journal drop-history, or before the book had an "
           "archive";
  if (history.book().activity().cluster.clustered)
    return text +
           ". A host fetches the records that another host has, and casbook health warns until it "
           "has them";
  return text + ". Check the archive with casbook journal verify";
}

Error explain_past(history::BookHistory& history, Error error) {
  if (error.code != Code::past_missing) return error;
  if (std::string gaps = describe_gaps(history); !gaps.empty()) error.detail = std::move(gaps);
  return error;
}

}  // namespace casbook::service
