// The name of the user who makes a payment, as Payment::user() gives it.
#pragma once

#include <casbook/payment.h>
#include <casbook/result.h>

#include "book/layout.h"

namespace casbook::log {
class LogWriter;
}  // namespace casbook::log

namespace casbook::book {

// Returns what is wrong with the name, or null. An empty name means that there is no user.
inline const char* defect_of_user(std::string_view name) {
  bool is_sound = name.size() <= kUserNameBytesMax;
  for (const char letter : name) is_sound &= letter > ' ' && letter <= '~';
  return is_sound ? nullptr : "user: expected at most 64 ASCII characters, without blanks";
}

// Returns the number that marks a user's open holds and locks, or 0 for the empty name.
uint32_t tag_of_user(std::string_view name);

// Returns whether records may name users. Release 0.2 cannot read such a record, so the condition
// is the same as for long IDs (long_ids.h). While it does not hold, payments are made without their
// users. It fails as failure_of() does.
Result<bool> admit_users(log::LogWriter& writer, const Tables& tables);

}  // namespace casbook::book
