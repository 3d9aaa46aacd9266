// Draws the parts of one request for LedgerWorkload. Precondition: the workload has a handle.
#pragma once

#include "support/ledger/ledger_workload.h"

namespace casbook::test {

struct TransferDraw {
  const LedgerOptions& options;
  const ModelState& state;
  WorkloadMemory& memory;
  Random& random;
  int64_t date_ms;

  LedgerTransfer draw_payment();
  LedgerTransfer draw_balancing();
  LedgerTransfer draw_hold();
  LedgerTransfer draw_capture();
  LedgerTransfer draw_hold_change();
  LedgerTransfer draw_void();
  LedgerTransfer draw_refund();

  KeptHandle pick_account();
  // As pick_account(), but the handle may be an odd one.
  KeptHandle pick_any_handle();
  std::string pick_hold();
  Lease pick_lease();
  // Precondition: a request with a payment ID was sent.
  const LedgerRequestPtr& pick_sent();
  std::chrono::milliseconds draw_ttl(std::chrono::milliseconds most);
  bool is_odd(uint64_t one_in) { return options.sends_odd_requests && random.one_in(one_in); }
  // Gives a valid token the place that its lease has now, as Book::lease_status() would.
  void relocate(Lease& lease) const;

 private:
  LedgerTransfer begin(PaymentKind kind);
  std::string draw_id();
  Amount draw_amount(Amount most);
  KeptHandle pick_partner(const KeptHandle& account);
  std::string pick_old_id();
  size_t pick_index(size_t count);
};

}  // namespace casbook::test
