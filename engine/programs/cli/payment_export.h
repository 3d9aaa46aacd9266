// Exports payments as CSV in the columns that `apply` reads, plus position and booking time.
#pragma once

#include <string>
#include <unordered_map>

#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {

class PaymentExport {
 public:
  enum class Rows { all, chosen };  // chosen ones may be a part of their list, so have no link id
  // Prints the header.
  PaymentExport(service::Names names, Rows rows);
  PaymentExport(const Book& book, Rows rows) : PaymentExport(service::Names(book), rows) {}
  // Prints a row per payment or posting, and skips refusals. The retry of a refusal that it has
  // skipped names that ID in `retry_of`. Returns false if the output is closed.
  bool add(const PaymentInfo& payment);

 private:
  Json describe(const PaymentInfo& payment) const;

  std::unordered_map<std::string, std::string> refused_ids_;  // by their retry IDs
  Rows rows_;
  service::Names names_;
  Table table_;
};

}  // namespace casbook::cli
