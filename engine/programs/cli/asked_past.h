// The past as commands ask for it: times and periods as options.
#pragma once

#include "cli/arguments.h"
#include "lookup/gap_text.h"

namespace casbook::cli {

// Adds an option whose value is a day or a time.
CLI::Option* add_time(CLI::App& command, const char* name,
                      const std::function<void(const std::string&)>& store, const char* purpose);

struct AskedPeriod {
  std::optional<int64_t> from_ms, to_ms;  // to: the first moment that is left out
};
// Adds --from and --to.
void add_period(CLI::App& command, AskedPeriod& period);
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
// Adds --at.
CLI::Option* add_moment(CLI::App& command, AskedMoment& moment);
// Returns what those of the accounts held that were open then.
Result<BookSnapshot> read_past_balances(const std::string& book, const Common& common,
                                        std::span<const Account> accounts, const AskedMoment& at);

// Fails with slot_moved, naming the group, if another group had the account at that moment.
Result<void> check_served_at(const std::string& book, const Common& common,
                             const AccountId& account, const AskedMoment& at);

}  // namespace casbook::cli
