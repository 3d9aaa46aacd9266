#include "gateway/payments/visibility.h"

#include "gateway/payments/lookups.h"

namespace casbook::gateway {

bool may_read_payment(const Call& call, const PaymentInfo& payment) {
  CASBOOK_ASSERT(call.file);
  return may_read_payment(call.file->core(), call.user(), payment);
}

bool may_read_payment(const api::Core& core, const User& user, const PaymentInfo& payment) {
  return user.has_everywhere(Right::read) ||
         std::ranges::any_of(book::postings_of(payment), [&](const Posting& posting) {
           const auto info = core.accounts.info(posting.account);
           return info && user.has_over_account(Right::read, info->ledger, info->id);
         });
}

bool may_read_payment(const User& user, const sharding::PastPayment& payment) {
  return std::ranges::any_of(payment.lines, [&](const sharding::PastPayment::Line& line) {
    return user.has_over_account(Right::read, line.ledger, {line.account});
  });
}

bool may_ask_for_refund(const Call& call, const PaymentInfo& original) {
  return call.user().has_everywhere(Right::pay) || may_read_payment(call, original) ||
         std::ranges::any_of(book::postings_of(original), [&](const Posting& posting) {
           return posting.side == Side::credit && check_account(call, posting.account, Right::pay);
         });
}

Error redact(Error refusal, const User& user) {
  const Code code = refusal.code;
  const bool quotes_book = code == Code::refund_exceeded || code == Code::hold_exceeded ||
                           code == Code::amount_overflow || code == Code::payment_conflict;
  if (!quotes_book || user.has_everywhere(Right::read)) return refusal;
  refusal.detail.clear();
  refusal.reason = {};
  refusal.amount.reset();
  return refusal;
}

// It looks at the hold only after a refusal, so a capture that succeeds costs no lookup.
bool describes_foreign_hold(const Error& refusal, const Book& book, const PaymentId& hold,
                            const User& user) {
  if (refusal.code != Code::hold_ended && refusal.code != Code::bad_argument) return false;
  if (may_know_all_holds(user)) return false;
  const auto found = book.hold(hold);
  if (!found) return refusal.code == Code::hold_ended;
  const auto account = book.account_info(found->account);
  return !account || !(user.has_over_account(Right::read, account->ledger, account->id) ||
                       user.has_over_account(Right::pay, account->ledger, account->id));
}

}  // namespace casbook::gateway
