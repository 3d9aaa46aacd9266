// Decides what amounts such as 1.234 mean, by the options and the other amounts of their file.
#pragma once

#include <casbook/account.h>

#include "files/formats/payment_file.h"

namespace casbook::files {

class DecimalMarks {
 public:
  DecimalMarks(const FileForm& form, const FileOptions& options) : form_(form), options_(options) {}

  // Removes the sign of the ledger's currency, and rewrites the amount so that it needs no option.
  void settle(std::string& field, std::string_view ledger, uint64_t line);
  // Returns the decimal mark that an option or the amounts so far show, or 0.
  char find_known_mark() const;
  // Refuses the whole file with bad_argument if an amount is ambiguous and the decimal mark is
  // unknown or contradicted by another amount.
  Result<void> check() const;

 private:
  const FileForm& form_;
  const FileOptions& options_;
  // Each of these describes the first such amount with its line, or is empty.
  std::string first_with_comma_;  // It shows that this is the decimal mark, like the next one.
  std::string first_with_point_;
  std::string first_decided_;  // It has two readings, and --decimal chose one.
  std::string first_ambiguous_;
};

// Returns an amount that settle() has seen in the standard form. `named` is the ledger as the row
// writes it. Errors: bad_argument for another currency or an ambiguous amount.
Result<std::string> read_settled_amount(std::string_view amount, std::string_view named,
                                        uint32_t scale);

}  // namespace casbook::files
