// The past as commands ask for it: times and periods as options, and gaps in words.
#pragma once

#include "cli/arguments.h"
#include "history/past.h"

namespace casbook::cli {

struct AskedPeriod {
  std::optional<int64_t> from_ms, to_ms;  // to: the first moment that is left out
};
// Adds --from and --to.
void add_period(CLI::App& command, AskedPeriod& period);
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

// Names what this host lacks, and what to do; empty: nothing.
std::string describe_gaps(past::Past& past);
// Adds that to past_missing.
Error explain_past(past::Past& past, Error error);

}  // namespace casbook::cli
