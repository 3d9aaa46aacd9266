// The short path of a single hold, capture, change, void or refund. Like that of a payment
// (common_payment.h), it only ever reports success. If a check fails or is undecided, it writes
// nothing and leaves the request to CompoundPayer, so refusals and replays are implemented once.
// It takes no list, no balancing payment, no request that names an account twice, and no request
// in a sharded book. One per session.
//
// It has no rule of its own. It calls those of money_rules.h, and commits exactly the record that
// the general path would. It is faster because it reads each cell once, knows that the answer is
// success, and adds the cells to the write set in the order of their addresses.
//
// LINEARIZATION POINT: the claim of its one commit, which expects every cell that the plan has read
// at the version that was read. Crash windows: those of any commit.
#pragma once

#include "book/pay/common_payment.h"
#include "book/pay/table_plan.h"

namespace casbook::book {

// Returns the kind of the record that executes a request which is no list.
commit::Kind record_kind_of(const PaymentTerms& terms);

class CommonCompoundPayer {
 public:
  // It shares the last three with the general path, and uses them only during a call.
  CommonCompoundPayer(log::LogWriter& writer, const Tables& tables, PaymentIds& ids,
                      TablePlan& plan, commit::WriteSet& set)
      : writer_(writer), tables_(tables), ids_(ids), plan_(plan), set_(set) {}

  // Returns whether it has committed the request, and then fills `receipt`. `key` is that of its
  // ID. Precondition: check_compound().
  bool try_pay(const Compound& request, std::span<const Guard> guards, const PaymentIds::Key& key,
               Receipt& receipt);

 private:
  CommonPayer::Paid attempt(const Compound& request, std::span<const Guard> guards,
                            const PaymentIds::Key& key, Receipt& receipt);
  bool try_add_accounts(const PlannedPayment& planned);
  void add_notes(const PlannedPayment& planned);

  log::LogWriter& writer_;
  const Tables& tables_;
  PaymentIds& ids_;
  TablePlan& plan_;
  commit::WriteSet& set_;
  PaymentContent content_;                        // of the request as it was sent
  std::array<Amount, kPostingsMax> available_{};  // after the request, for each posting
};

}  // namespace casbook::book
