// The periods and moments that a caller can ask for.
#pragma once

#include "service/history/gap_text.h"

namespace casbook::service {

struct AskedPeriod {
  std::optional<int64_t> from_ms, to_ms;  // to: the first moment that is left out
};
// Errors: bad_argument if the period ends before it begins.
Result<void> check_period(const AskedPeriod& asked);
// Warns of gaps before the output, and of records after `durable_end`. Each may be empty.
void warn_of_omissions(const std::string& gaps, Position durable_end);
// Says on stderr where it begins behind a gap because no --from was given.
Result<past::Period> find_period(past::Past& past, const AskedPeriod& asked);

struct AskedMoment {
  Position position;
  std::optional<int64_t> before_ms;

  bool is_now() const { return position.value == 0 && !before_ms; }
};
// Returns what those of the accounts held that were open then.
Result<BookSnapshot> read_past_balances(const std::string& book, const std::string& directory,
                                        std::span<const Account> accounts, const AskedMoment& at);

// Fails with slot_moved, naming the group, if another group had the account at that moment.
Result<void> check_served_at(const std::string& book, const std::string& directory,
                             const AccountId& account, const AskedMoment& at);

}  // namespace casbook::service
