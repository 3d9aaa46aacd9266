// Exports payments as CSV in the columns that `apply` reads, plus position and booking time.
#pragma once

#include <string>
#include <unordered_map>

#include "service/requests/command_answers.h"
#include "shared/output.h"

namespace casbook::cli {

class PaymentExport {
 public:
  enum class Rows { all, chosen };  // chosen ones may be a part of their list, so have no link id
  // Prints the header.
  explicit PaymentExport(Rows rows);
  // Prints a row per payment or posting, and skips refusals. The retry of a refusal that it has
  // skipped names that ID in `retry_of`. Returns false if the output is closed.
  bool add(const service::PaymentDetails& payment);

 private:
  void describe(const service::PaymentDetails& payment, auto& row) const;

  std::unordered_map<std::string, std::string> refused_ids_;  // by their retry IDs
  Rows rows_;
  Table table_;
};

}  // namespace casbook::cli
