// The ISO 20022 pain.002.001.10 that tells the sender of a pain.001 what became of each transfer.
#pragma once

#include "files/record/recorded_file.h"
#include "files/reports/new_file.h"

namespace casbook::files {

// Returns bad_argument unless the plan is of exactly one pain.001 message with transfers.
Result<void> expect_reportable(const Plan& plan);

// A gateway checks the permission before the ID, so another user may have paid the transfers that
// it has denied. They become rejected only if this call finds their IDs unused.
void look_up_denied(RecordedFile& message, client::CommandBook& book);

// Returns the ID under which the order is paid, or will be sent.
std::string find_payment_id(const FileHeader& header, const PlannedRow& row,
                            const OrderState& state);

class StatusReport {
 public:
  explicit StatusReport(std::string path) : file_("--status-report", std::move(path)) {}

  // `source` is as for NewFile::open().
  Result<void> open(const std::string& source = {}) {
    return file_.open("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n", source);
  }
  // `is_settled` is false if a recovery can undo the states. All transfers are then pending.
  Result<void> write(const RecordedFile& message, bool is_settled);

 private:
  void write_head(const FileEntry& message, const char* status);
  void write_transfer(const FileHeader& header, const Order& order, std::string_view status);
  void put(const std::string& element, std::string_view text, size_t characters_max = 35);

  NewFile file_;
};

}  // namespace casbook::files
