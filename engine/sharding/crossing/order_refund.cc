#include "crossing/order_refund.h"

#include "base/error.h"
#include "book/accounts/slot_check.h"

namespace casbook::sharding {

namespace {

using Line = RecordedPayment::Line;

Error refund_in_parts() {
  return base::bad_argument(
      "only a part of this payment across groups is recorded. Refund what each "
      "account received separately, with postings that credit the first payer");
}

class RefundPlanner {
 public:
  RefundPlanner(const api::Core& core, const book::SlotHead& head, const Order& order)
      : core_(core),
        slots_(core.store),
        head_(head),
        order_(order),
        original_(*order.original),
        whole_(original_.whole()),
        info_(whole_.as_info()),
        refund_(list_asked_postings(order, original_)),
        plan_{order} {}

  Result<RefundPlan> run(const book::HoldTable& table) {
    const std::vector<uint32_t> counted = original_.list_counted(book::postings_of(refund_));
    for (const uint32_t line : counted)
      if (slots_.changed_at(slot_of_line(line)) > original_.asked_at) return Code::slot_moving;
    auto sums = add_up_refunds(core_, table, original_, counted);
    if (!sums) return sums.error();
    sums_ = std::move(*sums);
    plan_.floor_version = sums_.floor_version;
    if (auto judged = judge(); !judged) return judged.error();
    if (order_.payment.posting_count() == 0)
      if (auto named = name_postings(); !named) return named.error();
    for (const Posting& posting : book::postings_of(refund_)) {
      const auto share = posting.amount == 0 ? RefundShare{} : count(posting);
      if (!share) return share.error();
      plan_.shares.push_back(*share);
    }
    return plan_;
  }

 private:
  uint32_t slot_of_line(uint32_t line) const {
    return slot_of(AccountId{whole_.lines[line].account});
  }
  book::WideAmount net_of_line(uint32_t line) const {
    return book::net_of(book::postings_of(info_), line);
  }

  // While a refund crosses, only one of its groups has counted it.
  bool are_sums_balanced() const {
    std::array<book::WideAmount, kPaymentPostingsMax> by_ledger{};
    for (uint32_t i = 0; i < info_.posting_count; ++i)
      by_ledger[info_.postings[i].account.ledger] +=
          net_of_line(i) < 0 ? -sums_.total[i] : sums_.total[i];
    return by_ledger == decltype(by_ledger){};
  }

  Result<void> judge() {
    Refund terms{order_.relation.related};
    if (order_.relation.term != 0) terms.amount = order_.relation.term;
    if (refund_.posting_count() == 0 && !terms.amount) {
      if (!whole_.has_all_lines && whole_.is_part) return refund_in_parts();
      if (!are_sums_balanced())
        return base::error_of(Code::slot_moving, "another refund of this payment is unfinished");
    }
    book::Refunded after = sums_.total;
    return book::add_refund(info_, terms, refund_, after);
  }

  // The refund's ID belongs to the order's slot, which only a held debit keeps from moving.
  Result<void> name_postings() {
    bool has_debit_in_slot = false;
    for (const Posting& posting : book::postings_of(refund_)) {
      const Line& line = whole_.lines[posting.account.index];
      const auto ledger = core_.accounts.find_ledger(line.ledger);
      if (!ledger) return ledger.error();
      plan_.made.accounts[plan_.made.payment.posting_count()] = {line.account};
      plan_.made.payment.add({{Account{}.index, ledger->index}, posting.side, posting.amount});
      has_debit_in_slot |=
          posting.side == Side::debit && slot_of_line(posting.account.index) == order_.slot;
    }
    const auto is_served = [this](const Posting& posting) {
      return slots_.state(slot_of_line(posting.account.index)).group == head_.group;
    };
    if (has_debit_in_slot || std::ranges::all_of(book::postings_of(refund_), is_served)) return {};
    return base::bad_argument(
        "ACCOUNT has returned all that it received. Name an account that has not, or give "
        "postings");
  }

  // Returns the line of the account in whose cell a posting counts.
  uint32_t find_owner(const Posting& posting) const {
    if (posting.side == Side::debit || original_.needs_payer_limits(posting.account.index))
      return posting.account.index;
    const auto postings = book::postings_of(refund_);
    const auto debit = std::ranges::find_if(postings, [&](const Posting& one) {
      return one.side == Side::debit && one.amount != 0 &&
             one.account.ledger == posting.account.ledger;
    });
    CASBOOK_ASSERT(debit != postings.end());
    return debit->account.index;
  }

  Result<RefundShare> count(const Posting& posting) {
    const uint32_t line = posting.account.index;
    const uint32_t owner = find_owner(posting);
    const RecordedPayment& record = *original_.find_booking(owner);
    const book::SlotState slot = slots_.state(slot_of_line(owner));
    const bool has_moved = slot.group != record.group;
    RefundShare share{.key = has_moved ? record.key_of_moved_sums(whole_.lines[owner].account)
                                       : book::HoldKey::of_refunds(record.as_info()),
                      .index = record.find_line(whole_.lines[line].account),
                      .is_of_target = slot.group != head_.group};
    if (share.index == record.lines.size()) return refund_in_parts();
    if (!share.is_of_target) return count_here(share, posting.amount);
    const book::Refunded* const there =
        has_moved ? original_.find_moved_sums(share.key) : &record.refunded;
    if (!there) return Code::slot_moving;
    const book::WideAmount paid = std::max(net_of_line(line), -net_of_line(line));
    share.slot = slot_of_line(owner);
    share.epoch = slot.epoch;
    share.limit = static_cast<Amount>(paid - sums_.total[line] + (*there)[share.index]);
    return share;
  }

  Result<RefundShare> count_here(const RefundShare& share, Amount amount) {
    auto cell = std::ranges::find(plan_.cells, share.key, &book::SumsCell::key);
    if (cell == plan_.cells.end()) {
      const auto read = std::ranges::find(sums_.own, share.key, &book::SumsCell::key);
      if (read == sums_.own.end()) return Code::slot_moving;
      cell = plan_.cells.insert(cell, *read);
    }
    cell->sums[share.index] += amount;
    return share;
  }

  const api::Core& core_;
  const book::SlotTable slots_;
  const book::SlotHead& head_;
  const Order& order_;
  const Original& original_;
  const RecordedPayment& whole_;
  const PaymentInfo info_;
  Payment refund_;
  OriginalSums sums_;
  RefundPlan plan_;
};

}  // namespace

Payment list_asked_postings(const Order& order, const Original& original) {
  const RecordedPayment& whole = original.whole();
  Payment refund(order.payment.id());
  for (uint32_t i = 0; i < order.payment.posting_count(); ++i) {
    const Posting& sent = order.payment.postings()[i];
    refund.add({whole.handle_of(order.accounts[i].value), sent.side, sent.amount});
  }
  // The payee of a payment across groups can return an amount to the first payer, however many
  // postings the payment has.
  const std::vector<Line>& found = original.records.front().lines;
  const Amount amount = order.relation.term;
  if (refund.posting_count() != 0 || amount == 0 || whole.lines.size() == 2 ||
      std::ranges::count(found, false, &Line::is_remote) != 1)
    return refund;
  const Account payee = whole.handle_of(std::ranges::find(found, false, &Line::is_remote)->account);
  const PaymentInfo info = whole.as_info();
  for (const Posting& posting : book::postings_of(info))
    if (posting.account.ledger == payee.ledger &&
        book::net_of(book::postings_of(info), posting.account.index) < 0)
      return refund.credit(posting.account, amount).debit(payee, amount);
  return refund;
}

Result<RefundPlan> plan_refund(const api::Core& core, const book::HoldTable& table,
                               const book::SlotHead& head, const Order& order) {
  CASBOOK_ASSERT(order.original && order.relation.kind == PaymentKind::refund);
  return RefundPlanner(core, head, order).run(table);
}

}  // namespace casbook::sharding
