#include "book/pay/refunds.h"

#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"
#include "book/pay/compound.h"
#include "log/terms.h"

namespace casbook::book {

namespace {

Error not_made_here() {
  return base::bad_argument("original: expected a payment or a capture that this book has made");
}

// Judges a payment whose id does not describe it, so that only its position is left to check.
Result<void> expect_in_history(const commit::Store& store, const PaymentInfo& given) {
  if (given.position.value == 0 || given.position.lsn() >= log::log_end(store))
    return not_made_here();
  const log::Standing standing = log::standing_of(store, given.incarnation, given.position);
  if (standing == log::Standing::held) return {};
  if (standing == log::Standing::undone) return not_made_here();
  return base::bad_argument(
      "original: the payment has no incarnation, and is too old to tell whether a crash undid it. "
      "Refund it with casbook refund or through the gateway, which read the journal and the "
      "archive");
}

Result<void> compare_with_book(const commit::Store& store, const PaymentIds& ids,
                               const Refund& refund) {
  const PaymentInfo& given = *refund.original;
  if (!(given.id == refund.of) || !given.record_held || given.posting_count > kPostingsMax)
    return base::bad_argument("original: expected the payment with that ID, with its postings");
  // Its content names an account of another group, and the payee's group has no entry for its ID.
  if (given.counterparty.group != 0) return expect_in_history(store, given);
  Payment again(given.id);
  again.code(given.code).user_data(given.user_data[0], given.user_data[1]);
  again.reference(given.reference());
  for (Posting posting : postings_of(given)) {
    // The book keeps only the maximum of a balancing payment under its id.
    if (given.balanced != BalancedSide::none && posting.amount > given.asked)
      return not_made_here();
    if (given.balanced != BalancedSide::none) posting.amount = given.asked;
    again.add(posting);
  }
  const Relation relation = relation_of(terms_of(given));
  PaymentContent content;
  content.take(again);
  content.relate(relation);
  const uint64_t placed = placed_content(store, Tables(store), again, relation);
  const auto answer = ids.find(refund.of);
  if (is_unreadable(answer)) return spill_unreadable();
  const bool may_be_superseded = given.position.value <= ids.reuse_horizon() &&
                                 (!answer || answer->position > given.position.value);
  if (may_be_superseded) return expect_in_history(store, given);
  if (answer && answer->position == given.position.value && answer->code == 0 &&
      (answer->content == content.hash() || answer->content == placed))
    return {};
  return not_made_here();
}

Error exceeded(WideAmount left) {
  return base::error_for(base::Reason::rest_of_payment, static_cast<Amount>(left));
}

Result<void> fill_postings(std::span<const Posting> paid, const Refund& refund,
                           const Refunded& refunded, Payment& payment) {
  uint32_t accounts = 0;
  for (uint32_t i = 0; i < paid.size(); ++i) {
    const WideAmount net = net_of(paid, paid[i].account.index);
    if (net == 0 || first_posting_of(paid, paid[i].account.index) != i) continue;
    ++accounts;
    const Amount amount =
        refund.amount.value_or(static_cast<Amount>((net < 0 ? -net : net) - refunded[i]));
    if (amount > 0) payment.add({paid[i].account, net < 0 ? Side::credit : Side::debit, amount});
  }
  // Callers read the amount at the scale of the first posting, which may be a fee of zero.
  const auto is_in_other_ledger = [&](const Posting& posting) {
    return paid[0].amount == 0 && posting.account.ledger != paid[0].account.ledger;
  };
  if (refund.amount && (accounts > 2 || std::ranges::any_of(paid, is_in_other_ledger)))
    return base::bad_argument(
        "the payment has more than two accounts, so a partial refund needs postings instead of an "
        "amount");
  return payment.posting_count() == 0 ? exceeded(0) : Result<void>();
}

}  // namespace

uint32_t first_posting_of(std::span<const Posting> postings, uint32_t account) {
  uint32_t i = 0;
  while (i < postings.size() && postings[i].account.index != account) ++i;
  return i;
}

Result<PaymentInfo> find_original(const commit::Store& store, const Tables& tables,
                                  const PaymentIds& ids, const Refund& refund) {
  Result<PaymentInfo> found = look_up(store, tables, ids, refund.of);
  if (!found && found.error().code != Code::payment_missing) return found;
  const bool is_in_ring = found && found->record_held;
  if (refund.original && !(is_in_ring && found->position == refund.original->position)) {
    if (auto same = compare_with_book(store, ids, refund); !same) return same.error();
    found = *refund.original;
    add_ledgers(store, tables, *found);
  }
  if (!found) return found;
  if (auto refundable = check_refundable(*found); !refundable) return refundable.error();
  return found;
}

Result<void> check_refundable(const PaymentInfo& original) {
  if (!original.executed)
    return base::bad_argument("the payment to refund was refused, and moved no money");
  if (!original.record_held)
    return base::error_of(Code::overrun, "the record of the payment to refund");
  if (original.kind != PaymentKind::payment && original.kind != PaymentKind::capture)
    return base::bad_argument(std::string("refund: expected a payment or a capture, not a ") +
                              payment_kind_name(original.kind));
  return {};
}

Refunded refunded_in(const HoldCell& cell) {
  Refunded refunded{};
  for (uint32_t i = 0; cell.index != 0 && i < refunded.size(); ++i)
    refunded[i] = static_cast<Amount>(cell.image.value[kRefunded + i]);
  return refunded;
}

Error refunds_forgotten() {
  return base::error_of(
      Code::payment_too_old,
      "the book has discarded the refund totals for payments of that age "
      "(casbook payment forget-refunds), so it cannot tell how much is left to refund");
}

Result<void> add_refund(const PaymentInfo& original, const Refund& refund, Payment& payment,
                        Refunded& refunded) {
  const auto paid = postings_of(original);
  if (payment.posting_count() == 0)
    if (auto filled = fill_postings(paid, refund, refunded, payment); !filled) return filled;
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    const Posting& back = payment.postings()[i];
    const uint32_t at = first_posting_of(paid, back.account.index);
    const WideAmount net = net_of(paid, back.account.index);
    const WideAmount moved = back.side == Side::debit ? net : -net;
    if (at == paid.size() || moved < 0 || (moved == 0 && back.amount != 0))
      return at_posting(base::bad_argument("a refund can only credit accounts that the payment "
                                           "debited, and debit accounts that it credited"),
                        payment, i);
    const WideAmount left = std::min<WideAmount>(moved, INT64_MAX) - refunded[at];
    if (back.amount > left) return at_posting(exceeded(left), payment, i);
    refunded[at] += back.amount;
  }
  return check_postings(payment);  // The postings may come from the caller's original.
}

}  // namespace casbook::book
