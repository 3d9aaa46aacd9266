#include "service/queries/payment_details.h"

#include "book/posting_sums.h"
#include "service/execute/payment_views.h"

namespace casbook::service {

const PaymentDescriber::Party& PaymentDescriber::find_party(Account account) {
  const auto [place, is_new] = parties_.try_emplace(account.index);
  if (!is_new) return place->second;
  const auto info = find_account_(account);
  if (!info) return place->second = {"#" + std::to_string(account.index), "-", 0, reads_all_};
  return place->second = {info->id.value.text(), info->ledger, info->scale,
                          rights_.has_over_account(Right::read, info->ledger, info->id),
                          reads_all_ ? info->account : Account{}};
}

bool PaymentDescriber::may_read(const PaymentInfo& payment) {
  return reads_all_ || std::ranges::any_of(book::postings_of(payment), [&](const Posting& posting) {
           return find_party(posting.account).is_readable;
         });
}

PaymentDetails PaymentDescriber::describe(const PaymentInfo& payment) {
  PaymentDetails details{view_head(payment)};
  if (!payment.record_held) return details;
  const auto postings = book::postings_of(payment);
  details.view.postings.reserve(postings.size());
  details.postings.reserve(postings.size());
  for (size_t i = 0; i < postings.size(); ++i) {
    const Party& party = find_party(postings[i].account);
    details.view.postings.push_back({postings[i].side, book::name_party(payment, i, party.id),
                                     party.ledger, party.scale, postings[i].amount});
    const bool is_remote = book::is_booked_elsewhere(payment, i);
    const bool shows_balance = payment.executed && party.is_readable && !is_remote;
    details.postings.push_back({shows_balance ? std::optional(payment.available[i]) : std::nullopt,
                                is_remote, party.handle});
  }
  details.linked = payment.linked;
  details.ttl = payment.ttl;
  details.keeps_hold = payment.keeps_hold;
  details.balanced = payment.balanced;
  details.closes_account = payment.closes_account;
  details.asked = payment.asked;
  // A payee sees its capture, but not how much else the payer has authorised.
  if (const HoldEffect& hold = payment.hold; hold.account != Account{})
    if (const Party& holder = find_party(hold.account); holder.is_readable)
      details.hold = {holder.id,   holder.ledger, holder.scale, hold.held_change,
                      hold.amount, hold.captured, holder.handle};
  return details;
}

AccountLine PaymentDescriber::describe(const HistoryLine& line) {
  return {describe(line.payment), line.change, line.held_change, line.available_after};
}

InspectedPayment PaymentDescriber::describe(const PaymentReport& report) {
  const api::FoundPayment& found = report.found;
  InspectedPayment inspected{describe(found.payment), found.record_error, !report.refunded};
  if (inspected.record_error) inspected.record_error->account.reset();
  add_refunded(report.refunded, inspected.payment.view);
  for (size_t i = 0; i < report.lease_names.size(); ++i)
    if (std::string name = report.lease_names[i].value_or("");
        rights_.has_over_lease(Right::read, name))
      inspected.guards.push_back({std::move(name), found.guards[i].token});
  return inspected;
}

PaymentInfo restore_payment(const PaymentDetails& payment) {
  const auto parse = []<class Id>(const std::string& text, Id& into) {
    if (const auto id = text.empty() ? Id{} : Id::parse(text)) into = *id;
  };
  const client::PaymentView& view = payment.view;
  CASBOOK_ASSERT(view.postings.size() == payment.postings.size());
  PaymentInfo info{.executed = !view.refusal,
                   .refusal = view.refusal.value_or(Code{}),
                   .position = view.position,
                   .time_ms = view.time_ms,
                   .record_held = payment.has_record(),
                   .code = view.code,
                   .user_data = view.user_data,
                   .kind = view.kind,
                   .ttl = payment.ttl,
                   .linked = payment.linked,
                   .keeps_hold = payment.keeps_hold,
                   .balanced = payment.balanced,
                   .closes_account = payment.closes_account,
                   .asked = payment.asked,
                   .counterparty = {{}, view.counterparty_group}};
  parse(view.id, info.id);
  parse(view.related, info.related);
  view.reference.copy(info.reference_bytes.data(), kReferenceBytesMax);
  for (const client::PostingView& posting : view.postings) {
    const Account account = payment.postings[info.posting_count].handle;
    info.postings.at(info.posting_count++) = {account, posting.side, posting.amount};
  }
  if (const auto& hold = payment.hold)
    info.hold = {hold->handle, hold->held_change, hold->amount, hold->captured};
  return info;
}

}  // namespace casbook::service
