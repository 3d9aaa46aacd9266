// What a compound request would do to holds and refunded sums, before its accounts are judged.
//
// Several payments of a list may concern one hold, or refund one payment. Each then sees what those
// before it have done. Nothing here reads or writes a book: CompoundPayer and `casbook apply
// --check` each supply a source.
#pragma once

#include <vector>

#include "book/pay/compound.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunded_sums.h"
#include "book/pay/refunds.h"

namespace casbook::book {

// An open hold that the request captures, changes or voids.
struct PlannedHold {
  PlannedHold(const PaymentId& of, const HoldCell& cell) : id(of), read(cell), after(cell) {}

  PaymentId id;
  HoldCell read;
  HoldCell after;                   // with its new state, amount and captured sum
  std::chrono::milliseconds ttl{};  // 0: its expiry stays
};

// The sums of a payment that the request refunds.
struct PlannedRefunds {
  explicit PlannedRefunds(const PaymentInfo& of) : original(of) {}

  PaymentInfo original;
  Refunded sums{};  // including the refunds of the request
  // Where the source has found them, and how much of them other groups have paid.
  SumsCell own{};
  Refunded elsewhere{};
};

class PlanSource {
 public:
  // Returns the step's hold or no cell, and expires it first if it is due.
  virtual Result<HoldCell> read_hold(const PlannedPayment& step) = 0;
  virtual uint32_t read_ledger(uint32_t account) = 0;
  virtual Result<PaymentInfo> read_original(const Refund& refund) = 0;
  // Fills in what has been refunded of `refunds.original` so far.
  virtual Result<void> read_refunds(PlannedRefunds& refunds) = 0;

 protected:
  ~PlanSource() = default;
};

class RequestPlan {
 public:
  // Plans up to the first payment that is refused. Even then payments() has each of them.
  // Precondition: check_compound(). The request must outlive the plan's use.
  Result<void> make(const Compound& request, PlanSource& source);

  std::span<PlannedPayment> payments() { return payments_; }
  std::span<const PlannedPayment> payments() const { return payments_; }
  std::span<const PlannedHold> holds() const { return holds_; }
  std::span<const PlannedRefunds> refunds() const { return refunds_; }

 private:
  Result<void> plan_hold_step(PlannedPayment& planned, PlanSource& source);
  Result<PlannedHold*> find_hold(const PlannedPayment& step, PlanSource& source);
  Result<void> plan_refund(PlannedPayment& planned, PlanSource& source);

  // They keep their capacity from one request to the next.
  std::vector<PlannedPayment> payments_;
  std::vector<PlannedHold> holds_;
  std::vector<PlannedRefunds> refunds_;
};

}  // namespace casbook::book
