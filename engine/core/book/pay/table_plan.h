// Plans what a compound request does to the table of holds, from the cells of a book. Both the
// short and the general path use it. One per session.
#pragma once

#include "book/pay/holds.h"
#include "book/pay/request_plan.h"

namespace casbook::book {

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): the class is final
class TablePlan final : public RequestPlan, private PlanSource {
 public:
  TablePlan(const commit::Store& store, const Tables& tables, const PaymentIds& ids, Holds& holds)
      : store_(store), tables_(tables), ids_(ids), book_holds_(holds) {}

  // Works like RequestPlan::make(). `slot` is that of the payments without postings.
  Result<void> read(const Compound& request, bool is_placed, PayerSlot slot);

  // Before a hold is placed, one of these two must have looked for it. `payment` is its index.
  // Returns whether the table or the disk has the hold. Errors: spill_unreadable().
  Result<bool> is_placed_already(size_t payment, PayerSlot slot);
  // Returns false if either may have it. It reads nothing from the disk.
  bool is_surely_new(size_t payment);

  // Adds the changes. `contents` has what is stored under the ID of each payment.
  // Precondition: `set` has been described. Errors: book_full, with the index of a list's payment.
  Result<void> add_changes(const Compound& request, const uint64_t* contents,
                           commit::WriteSet& set);
  // Guards the cells whose content or absence determined the amounts of a refusal.
  void add_guards(commit::WriteSet& set) const;

 private:
  HoldCell& home_of(size_t payment);
  Result<void> add_refunds(const PlannedRefunds& planned, commit::WriteSet& set);
  Result<void> add_hold(size_t payment, uint64_t content, commit::WriteSet& set);

  Result<HoldCell> read_hold(const PlannedPayment& step) override;
  uint32_t read_ledger(uint32_t account) override;
  Result<PaymentInfo> read_original(const Refund& refund) override;
  Result<void> read_refunds(PlannedRefunds& planned) override;

  const commit::Store& store_;
  const Tables& tables_;
  const PaymentIds& ids_;
  Holds& book_holds_;
  bool is_placed_ = false;
  PayerSlot slot_;
  std::vector<HoldCell> homes_;  // of the holds to be placed, by payment
  // Of the cell with the refund floor, before the first sums were read.
  uint64_t floor_version_ = 0;
};

}  // namespace casbook::book
