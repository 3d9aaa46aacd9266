// The ISO 20022 pain.002.001.10 that tells the sender of a pain.001 what became of each transfer.
#pragma once

#include <fstream>
#include <map>
#include <set>

#include "files/reports/apply_summary.h"
#include "service/ledger_service.h"

namespace casbook::files {

// Returns bad_argument unless the plan is of exactly one pain.001 message with transfers.
Result<void> expect_reportable(const Plan& plan);

class StatusReport {
 public:
  // Precondition: the plan is reportable, and has kept its transfer names.
  StatusReport(const Plan& plan, std::string path);

  // Empties the file, so that a report of an earlier run cannot be taken for this one. Call it
  // before anything is paid. Errors: io_error.
  Result<void> open();
  // Returns the sink for sum_up(). It must not outlive the report.
  UnpaidSink collect_unpaid();
  // `is_settled` is false if a recovery can undo the answers, or may have. Errors: io_error.
  Result<void> write(bool is_settled);
  // A gateway checks the permission before the ID, so another user may have paid the transfers that
  // it has denied. They stay pending unless this call finds their IDs unused before write().
  void look_up_denied(service::LedgerService& book);

 private:
  enum class Status { paid, pending, rejected };
  using StatusCounts = std::array<uint64_t, 3>;  // by Status

  Status find_status(uint64_t place) const;
  Result<std::vector<StatusCounts>> count_statuses() const;
  void write_head(const StatusCounts& counts);
  Result<void> write_transfer(uint64_t place, const PlannedRow& row, SpoolReader& names);
  void put(const char* element, std::string_view text, size_t characters_max = 35);
  Error cannot_write() const;

  const Plan& plan_;
  const std::string path_;
  std::ofstream file_;
  std::map<uint64_t, Error> unpaid_;      // by the place of the step
  std::set<uint64_t> rejected_;           // the places of the steps that are known not to be paid
  std::map<uint64_t, PaymentId> denied_;  // the steps that the user may not pay
  bool is_settled_ = true;
};

}  // namespace casbook::files
