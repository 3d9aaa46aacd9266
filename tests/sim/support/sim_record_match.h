// Reads a record of the committed history, and compares it with what the model expects of a
// request.
#pragma once

#include "sim/support/sim_truth.h"
#include "support/ledger/ledger_model.h"

namespace casbook::test {

// What a record has written, in the model's terms.
struct CommittedChange {
  Position position{};
  int64_t time_ms = 0;
  commit::Kind kind{};
  std::vector<PaymentInfo> payments{};
  std::string name{};  // of the ledger, account or lease
  uint32_t index = 0;  // of the ledger or account
  std::optional<uint32_t> scale{};
  std::optional<ModelProfile> profile{};
  std::optional<ModelLease> lease{};
  uint64_t operation_id = 0;  // of the acquisition or release

  // Precondition: it is the last record that `truth` has taken.
  static CommittedChange read(const SimTruth& truth, const log::Record& record);
  // Returns whether the request, with that verdict, writes exactly this.
  bool matches(const LedgerRequest& request, const ModelVerdict& verdict) const;
  std::string describe() const;
};

}  // namespace casbook::test
