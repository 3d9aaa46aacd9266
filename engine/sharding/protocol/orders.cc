#include "protocol/orders.h"

#include "base/error.h"
#include "book/pay/transit.h"

namespace casbook::sharding {

uint64_t Order::content() const {
  uint64_t names[kPaymentPostingsMax] = {};
  for (uint32_t i = 0; i < payment.posting_count(); ++i) names[i] = book::name_of(accounts[i]);
  return book::placed_content(payment, names, relation);
}

std::optional<Result<Receipt>> find_answer(const api::Core& core, const PaymentId& id,
                                           uint64_t content) {
  book::PaymentIds::Key key;
  core.ids.make_key(id, key);
  const auto found = core.ids.find(key);
  if (!found) return std::nullopt;
  book::SlotCheck slots(core.store, core.tables);
  slots.begin();
  const book::IdAnswer answer = slots.recognise(core.ids, key, *found, content, content);
  if (answer.code == book::kUnreadable) return book::spill_unreadable();
  Error refusal{.code = static_cast<Code>(answer.code),
                .position = answer.position,
                .time_ms = answer.time_ms};
  if (answer.content != content) return refusal.code = Code::payment_conflict, refusal;
  if (answer.code == book::kCrossing) return Code::outcome_unknown;
  if (answer.code == 0) return Receipt{{answer.position}, answer.time_ms, true};
  refusal.replayed = refusal.recorded = true;
  return refusal;
}

Result<uint32_t> begin_crossing(PinnedSession& session, const Order& order) {
  const Payment& payment = order.payment;
  if (order.relation.kind != PaymentKind::payment || payment.posting_count() != 2)
    return base::bad_argument(
        "the accounts are in different groups, and only a payment with one debit and one credit "
        "can cross groups. Give accounts that must share a group the same {tag}");
  if (order.relation.flags != 0)
    return base::bad_argument(
        "the accounts are in different groups, and a balancing payment cannot cross groups. Give "
        "accounts that must share a group the same {tag}");
  if (auto sound = book::check_postings(payment); !sound) return sound.error();
  const auto debit = static_cast<uint32_t>(payment.postings()[0].side);
  const api::Core& core = session.core();
  const auto payer = core.accounts.find(order.accounts[debit]);
  // Now, while the payment can still be refused for want of room.
  if (payer)
    if (auto transit = book::open_transit(session.writer(), core.tables, payer->ledger); !transit)
      return transit.error();
  Payment hold(payment.id());
  hold.debit({payer ? payer->index : Account{}.index, payment.postings()[debit].account.ledger},
             payment.postings()[debit].amount);
  hold.code(payment.code()).user_data(payment.user_data()[0], payment.user_data()[1]);
  hold.reference(payment.reference()).user(payment.user());
  book::Guard guards[kGuardsMax];
  for (const Lease& lease : std::span(payment.guards()).first(payment.guard_count())) {
    guards[hold.guard_count()] = {session.leases().table().unit_of(lease), lease::kHolder,
                                  lease.token.value};
    hold.guard(lease);
  }
  const AccountId& payee_id = order.accounts[debit ^ 1];
  const book::Payee payee{payee_id, session.slots().state(slot_of(payee_id)).group,
                          order.content()};
  const PaymentTerms terms{.kind = PaymentKind::hold, .ttl = kHoldForever};
  book::Compound request = book::Compound::of_one(hold, terms);
  request.payee = &payee;
  if (auto sound = book::check_compound(request); !sound) return sound.error();
  Receipt receipt;
  const auto held = session.payer().pay(request, {guards, hold.guard_count()}, {&receipt, 1});
  if (held) return payee.group;
  Error refusal = held.error();
  if (refusal.posting) refusal.posting = debit;
  return refusal;
}

}  // namespace casbook::sharding
