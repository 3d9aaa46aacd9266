// Executes an order: it begins a crossing, or pays a refund whose accounts are all in this group.
//
// It judges the payment as if the transit account were the payee. The commit that begins a crossing
// then holds what each debited account will lose. One of those holds has the order. For a capture
// that is the captured hold, which nothing else can change until the crossing has ended.
//
// LINEARIZATION POINT of a refusal and of a refund within the group: the claim of their commit.
// The crash windows are the same as a payment's.
#pragma once

#include "book/accounts/slot_check.h"
#include "book/pay/pay.h"
#include "book/pay/running_balances.h"
#include "crossing/order_cells.h"
#include "crossing/order_refund.h"
#include "crossing/transit.h"

namespace casbook::sharding {

struct OrderOutcome {
  std::optional<Receipt> receipt{};  // if it has been paid
  // Otherwise it is crossing. These two are 0 unless this call has begun that.
  uint32_t group = 0;
  uint32_t cells = 0;  // of the table of holds
};

// Returns why no further crossing to a group may begin now.
using AdmitCrossing = std::function<Result<void>(uint32_t group)>;

class OrderPayer {
 public:
  OrderPayer(const api::Core& core, log::LogWriter& writer)
      : core_(core),
        writer_(writer),
        ids_(core.store, core.tables),
        holds_(writer, core.tables, ids_.age()),
        balances_(writer, core.tables),
        held_balances_(writer, core.tables),
        slots_(core.store, core.tables),
        transits_(writer, core.tables) {}

  // `guards` replace the payment's guards. Errors: any from Session::submit() or `admit`;
  // bad_argument for a payment that cannot cross groups; slot_moving if the order should be made
  // again, because its accounts have moved.
  Result<OrderOutcome> pay(const Order& order, std::span<const book::Guard> guards,
                           const AdmitCrossing& admit);

 private:
  struct Attempt;
  using Tried = Result<std::optional<OrderOutcome>>;  // nothing: try again

  Tried try_pay(Attempt& now, const AdmitCrossing& admit);
  Result<void> plan(Attempt& now);
  Result<void> resolve_accounts(Attempt& now, const Order& made);
  static Result<void> choose_payee(Attempt& now);
  Result<void> plan_capture(Attempt& now);
  Result<void> judge(Attempt& now);
  Result<bool> check_id(Attempt& now, book::IdPlan& planned);
  Result<void> add_sums(const Attempt& now);
  Tried commit_here(Attempt& now);
  Tried commit_crossing(Attempt& now, const AdmitCrossing& admit);
  Result<bool> add_holds(const Attempt& now, const CrossingOrder& order);
  Result<void> add_hold(const Attempt& now, const Payment& hold, uint32_t payee_group);
  Result<std::optional<commit::CommitResult>> commit();

  const api::Core& core_;
  log::LogWriter& writer_;
  book::PaymentIds ids_;
  book::Holds holds_;
  book::RunningBalances balances_, held_balances_;
  book::SlotCheck slots_;
  TransitAccounts transits_;
  commit::WriteSet set_;
};

}  // namespace casbook::sharding
