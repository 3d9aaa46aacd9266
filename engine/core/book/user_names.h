// The name of the user who makes a payment, as Payment::user() gives it.
#pragma once

#include <casbook/payment.h>

namespace casbook::book {

// Returns what is wrong with the name, or null. An empty name means that there is no user.
inline const char* defect_of_user(std::string_view name) {
  bool is_sound = name.size() <= kUserNameBytesMax;
  for (const char letter : name) is_sound &= letter > ' ' && letter <= '~';
  return is_sound ? nullptr : "user: expected at most 64 ASCII characters, without blanks";
}

// Returns the number that marks a user's open holds and locks, or 0 for the empty name.
uint32_t tag_of_user(std::string_view name);

}  // namespace casbook::book
