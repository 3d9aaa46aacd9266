#include "client/service/account_directory.h"

#include "base/assert.h"
#include "base/limits.h"
#include "book/accounts/accounts.h"
#include "client/service/reply_reader.h"
#include "service/requests/request_fields.h"
#include "support/amount_text.h"

namespace casbook::client {

const LedgerInfo& AccountDirectory::add_ledger(const std::string& name, uint32_t scale) {
  const auto known = std::ranges::find(ledgers_, name, &LedgerInfo::name);
  if (known != ledgers_.end()) return *known;
  return ledgers_.emplace_back(LedgerInfo{static_cast<uint32_t>(ledgers_.size()), name, scale});
}

const LedgerInfo& AccountDirectory::ledger(uint32_t index) const {
  CASBOOK_ASSERT(index < ledgers_.size());
  return ledgers_[index];
}

const AccountDirectory::Entry& AccountDirectory::entry(Account account) const {
  CASBOOK_ASSERT(has(account));
  return entries_[account.index];
}

bool AccountDirectory::is_transit(Account account) const {
  return entry(account).id.value.text().starts_with(book::kTransitPrefix);
}

Account AccountDirectory::handle_of(const AccountId& id) {
  const auto [place, is_new] =
      indexes_.try_emplace(id.value.text(), static_cast<uint32_t>(entries_.size()));
  if (is_new) entries_.push_back({id});
  return {place->second, entries_[place->second].ledger};
}

void AccountDirectory::hide_balance(Account account) {
  if (has(account)) entries_[account.index].is_balance_hidden = true;
}

service::Names AccountDirectory::names() const {
  const auto describe = [this](Account account) -> Result<AccountInfo> {
    if (!has(account) || entry(account).ledger >= ledgers_.size()) return Code::account_missing;
    const LedgerInfo& in = ledger(entry(account).ledger);
    return AccountInfo{.id = entry(account).id, .ledger = in.name, .scale = in.scale};
  };
  return service::Names(describe, [this](Account account) {
    return has(account) && entry(account).is_balance_hidden;
  });
}

Account AccountDirectory::add_account(const ReplyPart& reply, const std::string& id,
                                      const std::string& ledger, uint32_t scale) {
  const Account account{handle_of(reply.parse_id<AccountId>(id)).index,
                        add_ledger(ledger, scale).index};
  reply.expect(ledgers_[account.ledger].scale == scale && !ledger.empty() &&
               ledger.size() <= kLedgerNameBytesMax);
  entries_[account.index].ledger = account.ledger;
  return account;
}

service::AccountReading AccountDirectory::read_account(const ReplyPart& reply) {
  const AccountView view = read_account_view(reply);
  const Account account = add_account(reply, view.id, view.ledger, view.scale);
  AccountInfo info{entry(account).id, account, view.ledger, view.scale, view.limits, view.code};
  info.opened_ms = view.opened_ms;
  info.closed = view.closed;
  info.frozen = view.frozen;
  return {info, {view.available, view.held, reply["position"].position()}};
}

HoldInfo AccountDirectory::read_hold(const ReplyPart& reply) {
  const HoldView view = read_hold_view(reply);
  reply.expect(view.amount >= 0 && view.state <= HoldState::expired);
  return {reply.parse_id<PaymentId>(view.id),
          add_account(reply, view.account, view.ledger, view.scale),
          view.state,
          view.amount,
          view.captured,
          view.code,
          view.placed_ms,
          view.ended_ms,
          reply["position"].position(),
          reply["ended_position"].position(),
          view.remaining};
}

void AccountDirectory::read_postings(const ReplyPart& details, const PaymentView& view,
                                     PaymentInfo& into) {
  const ReplyPart available = details["available"];
  for (const PostingView& posting : view.postings) {
    const uint32_t i = into.posting_count++;
    into.postings[i] = {add_account(details, posting.account, posting.ledger, posting.scale),
                        posting.side, posting.amount};
    details.expect(posting.amount >= 0);
    if (details.has("remote") && details["remote"].at(i).flag())
      book::name_remote_account(into, i, entry(into.postings[i].account).id.value.text());
    else if (available.at(i).is_nil())
      hide_balance(into.postings[i].account);
    else
      into.available[i] = available.at(i).amount(posting.scale);
  }
}

PaymentInfo AccountDirectory::read_payment_details(const ReplyPart& reply) {
  const PaymentView view = read_payment_view(reply["payment"]);
  PaymentInfo payment{reply.parse_id<PaymentId>(view.id), !view.refusal,
                      view.refusal.value_or(Code{}), view.position, view.time_ms};
  payment.record_held = !view.postings.empty();
  if (!payment.record_held || !reply.expect(view.reference.size() <= kReferenceBytesMax &&
                                            view.user.size() <= kUserNameBytesMax))
    return payment;
  payment.kind = view.kind;
  if (!view.related.empty()) payment.related = reply.parse_id<PaymentId>(view.related);
  payment.code = view.code;
  payment.user_data = view.user_data;
  std::ranges::copy(view.reference, payment.reference_bytes.begin());
  std::ranges::copy(view.user, payment.user_bytes.begin());
  if (!view.counterparty.empty())
    payment.counterparty = {reply.parse_id<AccountId>(view.counterparty),
                            reply["payment"]["counterparty_group"].count()};
  read_postings(reply, view, payment);
  book::correct_kind_of_half(payment);
  payment.linked = reply["linked"].flag();
  const int64_t ttl_ms = reply["ttl_ms"].integer(-1);
  payment.ttl = ttl_ms < 0 ? kHoldForever : std::chrono::milliseconds(ttl_ms);
  read_terms(reply, payment);
  return payment;
}

void AccountDirectory::read_terms(const ReplyPart& reply, PaymentInfo& into) {
  for (const service::RequestField& field : service::request_fields())
    if (field.recorded && reply.has(field.reply_name))
      into.*field.recorded = reply[field.reply_name].flag();
  into.balanced =
      reply["balancing"].named(balanced_side_name, BalancedSide::none, BalancedSide::credit);
  const uint32_t scale = reply["asked"].scale();
  into.asked = reply["asked"].amount(scale);
  const ReplyPart hold = reply["hold"];
  if (hold.is_nil()) return;
  const Account account = handle_of(hold["account"].id<AccountId>());
  into.hold = {account, hold["held_change"].amount(scale), hold["amount"].amount(scale),
               hold["captured"].amount(scale)};
}

}  // namespace casbook::client
