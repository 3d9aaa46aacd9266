// Payments as CSV, in the columns that `apply` reads, with position and time of booking beside
// them.
#pragma once

#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {

class PaymentExport {
 public:
  enum class Rows { all, chosen };  // chosen ones may be a part of their list, so have no link id
  // Prints the header.
  PaymentExport(service::Names names, Rows rows);
  PaymentExport(const Book& book, Rows rows) : PaymentExport(service::Names(book), rows) {}
  // Prints one row, or one for each posting; none for a refusal. False: the reader has gone.
  bool add(const PaymentInfo& payment);

 private:
  Json describe(const PaymentInfo& payment) const;

  Rows rows_;
  service::Names names_;
  Table table_;
};

}  // namespace casbook::cli
