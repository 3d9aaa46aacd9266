// Release 0.1 could open two accounts under two spellings of one ID. Today an ID names one account,
// and a guess would pay the wrong one. So the conversion waits until the operator has renamed one.
#pragma once

#include <span>
#include <string>

#include "log/log_writer.h"

namespace casbook::migration {

// Errors: account_exists, with the option that renames each twin.
Result<void> expect_no_twins(const commit::Store& former);

// Commits each rename, which has the form OLD=NEW with the stored spelling of OLD. Only the
// conversion enters the new ID into the directory. A rename that was made before changes nothing.
// Precondition: the book is not converted. Errors: bad_argument, those of book::failure_of().
Result<void> rename_accounts(log::LogWriter& writer, std::span<const std::string> renames);

}  // namespace casbook::migration
