// Payments as CSV, in the columns that `apply` reads, with position and time of booking beside
// them.
#pragma once

#include "cli/names.h"
#include "cli/output.h"

namespace casbook::cli {

class PaymentExport {
 public:
  // Prints the header.
  explicit PaymentExport(const Book& book);
  // Prints one row, or one for each posting; none for a refusal. False: the reader has gone.
  bool add(const PaymentInfo& payment);

 private:
  Json describe(const PaymentInfo& payment) const;

  const Book& book_;
  Names names_;
  Table table_;
};

}  // namespace casbook::cli
