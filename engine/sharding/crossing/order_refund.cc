#include "crossing/order_refund.h"

#include "base/error.h"
#include "book/accounts/slot_check.h"

namespace casbook::sharding {

namespace {

using Line = RecordedPayment::Line;

// The rules of refunds compare handles. Here an account is the index of its first line, and so is a
// ledger. An account that the payment lacks is the number of lines.
Account handle_in(const RecordedPayment& original, const ExternalId& account) {
  const auto& lines = original.lines;
  const auto line = std::ranges::find(lines, account, &Line::account);
  const auto ledger =
      line == lines.end() ? line : std::ranges::find(lines, line->ledger, &Line::ledger);
  return {static_cast<uint32_t>(line - lines.begin()),
          static_cast<uint32_t>(ledger - lines.begin())};
}

PaymentInfo info_of(const RecordedPayment& original) {
  PaymentInfo info{
      .id = {original.id}, .position = {original.position}, .time_ms = original.time_ms};
  for (const Line& line : original.lines)
    info.postings[info.posting_count++] = {handle_in(original, line.account), line.side,
                                           line.amount};
  return info;
}

Error refund_in_parts() {
  return base::bad_argument(
      "the payment has credited accounts in several groups. Refund what each account received "
      "separately, with postings");
}

class RefundPlanner {
 public:
  RefundPlanner(const api::Core& core, const book::HoldTable& table, const book::SlotHead& head,
                const Order& order)
      : core_(core),
        table_(table),
        head_(head),
        order_(order),
        original_(*order.original),
        info_(info_of(original_)),
        plan_{order} {}

  Result<RefundPlan> run() {
    if (auto read = read_cells(); !read) return read.error();
    const auto refund = judge();
    if (!refund) return refund.error();
    if (order_.payment.posting_count() == 0)
      if (auto named = name_postings(*refund); !named) return named.error();
    if (auto added = add_to_cells(*refund); !added) return added.error();
    return plan_;
  }

 private:
  bool is_own() const { return original_.group == head_.group; }
  bool is_served(const Line& line) const {
    return book::SlotTable(core_.store).state(slot_of(AccountId{line.account})).group ==
           head_.group;
  }
  book::HoldKey key_of(uint32_t line) const {
    if (is_own()) return book::HoldKey::of_refunds(info_);
    return book::HoldKey::of_moved_refunds(info_, book::name_of({original_.lines[line].account}));
  }

  Result<void> take_cell(const book::HoldKey& key) {
    const auto cell = book::read_sums(table_, key);
    if (!cell) return cell.error();
    sums_ = book::add_sums(sums_, cell->sums);
    cells_.push_back(*cell);
    return {};
  }

  Result<void> read_cells() {
    if (is_own()) {
      // Before the sums, whose cell another key may take as soon as the floor has passed them.
      const book::HoldCell floor = table_.read(0);
      plan_.floor_version = floor.image.version;
      if (original_.position < floor.image.value[book::kRefundFloor])
        return book::refunds_forgotten();
      if (auto taken = take_cell(key_of(0)); !taken) return taken;
    } else {
      sums_ = original_.refunded;
    }
    for (uint32_t i = 0; i < original_.lines.size(); ++i) {
      const Line& line = original_.lines[i];
      if (info_.postings[i].account.index != i || line.is_remote || !is_served(line)) continue;
      const auto key = book::HoldKey::of_moved_refunds(info_, book::name_of({line.account}));
      if (auto taken = take_cell(key); !taken) return taken;
    }
    return {};
  }

  Result<Payment> judge() {
    Payment refund(order_.payment.id());
    for (uint32_t i = 0; i < order_.payment.posting_count(); ++i) {
      const Posting& sent = order_.payment.postings()[i];
      refund.add({handle_in(original_, order_.accounts[i].value), sent.side, sent.amount});
    }
    Refund terms{order_.relation.related};
    if (order_.relation.term != 0) terms.amount = order_.relation.term;
    if (original_.is_part && refund.posting_count() == 0 && !terms.amount) return refund_in_parts();
    if (auto added = book::add_refund(info_, terms, refund, sums_); !added) return added.error();
    const book::SlotTable slots(core_.store);
    for (const Posting& posting : book::postings_of(refund)) {
      const Line& line = original_.lines[posting.account.index];
      if (posting.side != Side::debit) continue;
      if (line.is_remote || !is_served(line)) return refund_in_parts();
      if (!is_own() && slots.changed_at(slot_of(AccountId{line.account})) > order_.asked_at)
        return Code::slot_moving;
    }
    return refund;
  }

  Result<void> name_postings(const Payment& refund) {
    for (const Posting& posting : book::postings_of(refund)) {
      const Line& line = original_.lines[posting.account.index];
      const auto ledger = core_.accounts.find_ledger(line.ledger);
      if (!ledger) return ledger.error();
      plan_.made.accounts[plan_.made.payment.posting_count()] = {line.account};
      plan_.made.payment.add({{Account{}.index, ledger->index}, posting.side, posting.amount});
    }
    return {};
  }

  // A debit counts in the cell of its account, and a credit in the cell of the first debit.
  Result<void> add_to_cells(const Payment& refund) {
    const auto postings = book::postings_of(refund);
    const auto first_debit = std::ranges::find_if(
        postings, [](const Posting& one) { return one.side == Side::debit && one.amount != 0; });
    CASBOOK_ASSERT(first_debit != postings.end());
    for (uint32_t i = 0; i < postings.size(); ++i) {
      const Posting& owner = postings[i].side == Side::debit ? postings[i] : *first_debit;
      const book::HoldKey key = key_of(owner.account.index);
      auto cell = std::ranges::find(plan_.cells, key, &book::SumsCell::key);
      if (cell == plan_.cells.end()) {
        const auto read = std::ranges::find(cells_, key, &book::SumsCell::key);
        if (read == cells_.end()) return Code::slot_moving;
        cell = plan_.cells.insert(cell, *read);
      }
      cell->sums[postings[i].account.index] += postings[i].amount;
      plan_.entries[i] = {key, postings[i].account.index};
    }
    return {};
  }

  const api::Core& core_;
  const book::HoldTable& table_;
  const book::SlotHead& head_;
  const Order& order_;
  const RecordedPayment& original_;
  const PaymentInfo info_;
  RefundPlan plan_;
  std::vector<book::SumsCell> cells_;
  book::Refunded sums_{};
};

}  // namespace

Result<RefundPlan> plan_refund(const api::Core& core, const book::HoldTable& table,
                               const book::SlotHead& head, const Order& order) {
  CASBOOK_ASSERT(order.original && order.relation.kind == PaymentKind::refund);
  if (order.original->lines.size() > kPaymentPostingsMax)
    return base::error_of(Code::damaged, "another group has described a payment wrongly");
  return RefundPlanner(core, table, head, order).run();
}

}  // namespace casbook::sharding
