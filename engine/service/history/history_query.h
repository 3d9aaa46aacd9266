// Finds the periods and moments that a caller asks for in the history.
#pragma once

#include "history/book_history.h"
#include "service/requests/periods.h"

namespace casbook::service {

// Errors: bad_argument if the period ends before it begins.
Result<void> check_period(const AskedPeriod& asked);
// Returns past_missing for an output that would begin before these gaps.
Error refuse_gap(const std::string& gaps);
struct PeriodBounds {
  history::Period period;
  std::string gaps{};  // before a period that has no start
};
// A period without a start begins after the last gap.
Result<PeriodBounds> find_period(history::BookHistory& history, const AskedPeriod& asked);

// Selects executed payments. It takes those that have or relate to `id`, and that post to
// `account`.
struct PaymentSearch {
  std::optional<PaymentId> id{};
  std::optional<Account> account{};

  bool takes(const PaymentInfo& payment) const;
  // Passes on the records of such payments, and possibly others.
  Result<void> read(history::BookHistory& history, history::Period period,
                    const history::BookHistory::RecordSink& sink) const;
};

// Returns slot_moved unless this group has had the account for the whole period.
Result<void> expect_one_owner(history::BookHistory& history, Account account,
                              history::Period period);

// Returns the balance with which a statement for the period opens.
Result<AccountBalance> read_opening(history::BookHistory& history, Account account,
                                    history::Period period);

// Returns the balances of the accounts that were open at that moment. If `must_be_served`, it fails
// with slot_moved if another group had the first account then.
Result<BookSnapshot> read_past_balances(const std::string& book, const std::string& directory,
                                        std::span<const Account> accounts,
                                        const RequestedMoment& at, bool must_be_served = false);

// Returns the balance of the only account that was asked for.
inline Result<Balance> only_balance_of(const Result<BookSnapshot>& then) {
  if (!then) return then.error();
  if (then->accounts.empty()) return Balance{.position = then->position};  // opened later
  return Balance{then->accounts[0].available, then->accounts[0].held, then->position};
}

// The gaps of a host's history, in words for an operator.

// Names what this host lacks, and what to do. Returns "" if it lacks nothing.
std::string describe_gaps(history::BookHistory& history);
// Adds that to past_missing.
Error explain_past(history::BookHistory& history, Error error);

}  // namespace casbook::service
