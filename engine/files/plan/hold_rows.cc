#include "files/plan/hold_rows.h"

#include "base/error.h"
#include "base/quote.h"

namespace casbook::files {

namespace {

class HoldRowCheck {
 public:
  HoldRowCheck(const Plan& plan, client::CommandBook& book) : plan_(plan), book_(book) {}

  const Result<void>& failure() const { return failure_; }

  void judge(Step& step) {
    if (step.is_rejected()) return;
    for (const PlannedRow& row : step.rows) {
      const OrderText text = row.text(plan_.form.header);
      service::NamedRequest order;
      if (!parse_order_head(text, order)) continue;
      const Owner named{
          hash_id_text(text.debit_account.empty() ? text.credit_account : text.debit_account),
          row.ledger};
      if (order.terms.kind == PaymentKind::hold) remember(order.id(), named);
      if (has_postings(order.terms.kind)) continue;
      const PaymentId& hold =
          book::is_given(order.terms.related) ? order.terms.related : order.id();
      const std::optional<Owner> owner = find_owner(hold);
      const std::string name = "hold " + base::quoted(hold.value.text());
      if (owner && named.account != 0 && owner->account != named.account)
        return step.reject(base::bad_argument("account: expected the account of " + name));
      if (owner && order.terms.kind == PaymentKind::hold_change && owner->ledger != named.ledger)
        return step.reject(base::error_of(Code::ledger_mismatch,
                                          name + " is not in ledger " + base::quoted(text.ledger)));
    }
  }

 private:
  struct Owner {
    uint64_t account;  // a hash, or 0 for none
    uint64_t ledger;   // its place in Plan::ledgers
  };

  void remember(const PaymentId& hold, const Owner& owner) {
    if (auto put = placed_.put(hold.value.canonical().text(), {owner.account, owner.ledger}); !put)
      failure_ = put.error();
  }

  std::optional<Owner> find_owner(const PaymentId& hold) {
    const api::Lookup known(book_.find_hold(hold));
    // The book judges the row of a hold that is another group's or another user's.
    if (known.is_unknown() && known.error().code != Code::slot_moved &&
        known.error().code != Code::no_permission)
      failure_ = known.error();
    if (known.is_found())
      return Owner{hash_id_text(known->view.account),
                   plan_.find_ledger(known->view.ledger).value_or(UINT32_MAX)};
    const auto placed = placed_.find(hold.value.canonical().text());
    if (!placed) failure_ = placed.error();
    if (!placed || !*placed) return std::nullopt;
    return Owner{(**placed)[0], (**placed)[1]};
  }

  const Plan& plan_;
  client::CommandBook& book_;
  SpoolMap placed_;
  Result<void> failure_;
};

}  // namespace

Result<void> check_hold_rows(Plan& plan, client::CommandBook& book) {
  if (!plan.form.header.has(&OrderText::payment_kind)) return {};
  HoldRowCheck check(plan, book);
  if (auto done = rewrite_steps(plan, [&](Step& step) { check.judge(step); }); !done) return done;
  if (auto answered = book.check_answered(); !answered) return answered;
  return check.failure();
}

}  // namespace casbook::files
