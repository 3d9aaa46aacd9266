// The payments of an account for `casbook history` and CASBOOK.HISTORY.
#pragma once

#include <casbook/book.h>

#include "api/payment_search.h"
#include "api/subscription_pages.h"
#include "history/selection.h"

namespace casbook::service {

struct AccountHistory {
  std::vector<HistoryLine> lines;    // oldest first, with those that are not durable yet
  std::vector<history::Range> gaps;  // before or between them, which may have had further payments
};

// Returns at least `count_max` payments from the position `from` on, if there are that many.
// Errors: overrun if the ring of a book without a journal turns too fast; any error of Timeline.
Result<AccountHistory> read_account_history(const Book& book, Account account, Position from,
                                            uint32_t count_max);

// Returns a sentence that names the gaps. Precondition: there is one.
std::string describe_omissions(const AccountHistory& history);

// Works as an api::HeldReader, from the ring or the history.
api::HeldBalances read_held(const std::shared_ptr<api::Core>& core,
                            std::span<const Account> accounts, Position at);

}  // namespace casbook::service
