#include "crossing/order.h"

#include "base/error.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunded_sums.h"

namespace casbook::sharding {

bool is_refundable_by(const PaymentInfo& payment, Account account) {
  return book::check_refundable(payment) &&
         book::net_of(book::postings_of(payment), account.index) > 0;
}

Result<RecordedPayment> describe_recorded(const api::Core& core, const PaymentInfo& payment,
                                          const std::optional<book::CrossingNote>& note) {
  const book::HoldTable table(core.store, core.tables);
  const auto sums = book::read_sums(table, book::HoldKey::of_refunds(payment));
  if (!sums) return sums.error();
  if (payment.position.value < table.refund_floor()) return book::refunds_forgotten();
  RecordedPayment recorded{book::SlotTable(core.store).head().group,
                           payment.id.value,
                           payment.position.value,
                           payment.time_ms,
                           {},
                           sums->sums};
  for (const Posting& posting : book::postings_of(payment)) {
    const auto account = core.accounts.info(posting.account);
    if (!account) return account.error();
    RecordedPayment::Line line{account->id.value, account->ledger, posting.side, posting.amount};
    if (account->id.value.text().starts_with(book::kTransitPrefix)) {
      if (!note)
        return base::bad_argument(
            "the record of this payment across groups does not name its payer, as under release "
            "0.2. Return the money with an ordinary payment");
      line.account = note->counterparty.account.value;
      line.is_remote = true;
      if (line.side == Side::debit) line.amount = std::min(line.amount, note->payer_debit);
      recorded.is_part =
          line.side == Side::credit ? posting.amount != 0 : note->payer_debit != posting.amount;
    }
    recorded.lines.push_back(std::move(line));
  }
  return recorded;
}

uint64_t Order::content() const {
  uint64_t names[kPaymentPostingsMax] = {};
  for (uint32_t i = 0; i < payment.posting_count(); ++i) names[i] = book::name_of(accounts[i]);
  const uint64_t placed = book::placed_content(payment, names, relation);
  return payment.posting_count() != 0 ? placed : placed | uint64_t{slot} << book::kContentSlotShift;
}

std::optional<Result<Receipt>> find_answer(const api::Core& core, const Order& order) {
  book::PaymentIds::Key key;
  core.ids.make_key(order.payment.id(), key);
  const auto found = core.ids.find(key);
  if (!found) return std::nullopt;
  book::SlotCheck slots(core.store, core.tables);
  slots.begin();
  const uint64_t content = order.content();
  const book::IdAnswer answer = slots.recognise(core.ids, key, *found, content, content);
  if (answer.code == book::kUnreadable) return book::spill_unreadable();
  Error refusal{.code = static_cast<Code>(answer.code),
                .position = answer.position,
                .time_ms = answer.time_ms};
  if (answer.content != content) return refusal.code = Code::payment_conflict, refusal;
  const book::SlotTable table(core.store);
  // Each ledger has a debit, so it does no harm that only the payee's group can judge its credit.
  const auto read_traits = [&](uint32_t posting) -> uint64_t {
    const bool is_served =
        table.state(slot_of(order.accounts[posting])).group == slots.head().group;
    const bool is_credit = order.payment.postings()[posting].side == Side::credit;
    if (is_credit && (!is_served || answer.code == book::kCrossing)) return 0;
    const auto account = core.accounts.find(order.accounts[posting]);
    return account ? book::peek_traits(core.store, core.tables, account->index) : 0;
  };
  if (auto same = book::check_retried_ledgers(order.payment, answer, read_traits); !same)
    return same.error();
  if (answer.code == book::kCrossing) return Code::outcome_unknown;
  if (answer.code == 0) return Receipt{{answer.position}, answer.time_ms, true};
  refusal.replayed = refusal.recorded = true;
  return refusal;
}

}  // namespace casbook::sharding
