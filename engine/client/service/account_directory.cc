#include "client/service/account_directory.h"

#include "base/assert.h"
#include "base/limits.h"
#include "book/accounts/accounts.h"
#include "service/requests/request_fields.h"
#include "support/amount_text.h"

namespace casbook::client {

namespace {

std::optional<Amount> read_limit(const ReplyPart& limit, uint32_t scale) {
  return limit.text() == "none" ? std::nullopt : std::optional(limit.amount(scale));
}

}  // namespace

uint32_t AccountDirectory::add_ledger(const ReplyPart& reply, const std::string& name,
                                      uint32_t scale) {
  auto place = std::ranges::find(ledgers_, name, &LedgerInfo::name);
  if (place == ledgers_.end())
    place = ledgers_.insert(place, {static_cast<uint32_t>(ledgers_.size()), name, scale});
  reply.expect(place->scale == scale && !name.empty() && name.size() <= kLedgerNameBytesMax);
  return place->index;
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

Account AccountDirectory::add_account(const ReplyPart& id, const ReplyPart& ledger,
                                      uint32_t scale) {
  Account account = handle_of(id.id<AccountId>());
  account.ledger = add_ledger(ledger, ledger.text(), scale);
  entries_[account.index].ledger = account.ledger;
  return account;
}

service::AccountReading AccountDirectory::read_account(const ReplyPart& reply) {
  const auto scale = static_cast<uint32_t>(reply["scale"].integer(0, kScaleMax));
  const AccountInfo info{
      .id = reply["id"].id<AccountId>(),
      .account = add_account(reply["id"], reply["ledger"], scale),
      .ledger = reply["ledger"].text(),
      .scale = scale,
      .limits = {read_limit(reply["min"], scale), read_limit(reply["max"], scale)},
      .code = reply["code"].count(),
      .opened_ms = reply["opened_ms"].time_ms(),
      .closed = reply["closed"].flag(),
      .frozen = reply["frozen"].named(frozen_name, Frozen::no, Frozen::both)};
  return {info,
          {reply["available"].amount(scale), reply["held"].amount(scale),
           reply["position"].position()}};
}

HoldInfo AccountDirectory::read_hold(const ReplyPart& reply) {
  const uint32_t scale = reply["amount"].scale();
  HoldInfo hold{.id = reply["id"].id<PaymentId>(),
                .account = add_account(reply["account"], reply["ledger"], scale),
                .state = reply["state"].named(hold_state_name, HoldState::open, HoldState::expired),
                .amount = reply["amount"].amount(scale),
                .captured = reply["captured"].amount(scale),
                .code = reply["code"].count(),
                .placed_ms = reply["time_ms"].time_ms(),
                .ended_ms = reply["ended_ms"].time_ms(),
                .placed = reply["position"].position(),
                .ended = reply["ended_position"].position()};
  reply.expect(hold.amount >= 0);
  if (const int64_t ttl_ms = reply["ttl_ms"].integer(-1, 2 * kLeaseTtlMax.count()); ttl_ms >= 0)
    hold.remaining = std::chrono::milliseconds(ttl_ms);
  return hold;
}

void AccountDirectory::read_postings(const ReplyPart& details, PaymentInfo& into) {
  const ReplyPart postings = details["payment"]["postings"];
  const ReplyPart available = details["available"];
  for (const ReplyPart& posting : postings.items(kPaymentPostingsMax)) {
    const uint32_t i = into.posting_count++;
    const uint32_t scale = posting.at(2).scale();
    into.postings[i] = {add_account(posting.at(1), posting.at(3), scale),
                        posting.at(0).named(side_name, Side::debit, Side::credit),
                        posting.at(2).amount(scale)};
    posting.expect(into.postings[i].amount >= 0);
    // A gateway of release 0.3 names the transit account in place of the counterparty.
    const bool is_transit_named =
        into.counterparty.group != 0 && is_transit(into.postings[i].account);
    if (is_transit_named)
      into.postings[i].account =
          add_account(details["payment"]["counterparty"], posting.at(3), scale);
    if (is_transit_named || (details.has("remote") && details["remote"].at(i).flag()))
      book::name_remote_account(into, i, entry(into.postings[i].account).id.value.text());
    else if (available.at(i).is_nil())
      hide_balance(into.postings[i].account);
    else
      into.available[i] = available.at(i).amount(scale);
  }
  postings.expect(into.posting_count > 0);
}

PaymentInfo AccountDirectory::read_payment_details(const ReplyPart& reply) {
  const ReplyPart form = reply["payment"];
  PaymentInfo payment;
  payment.id = form["id"].id<PaymentId>();
  payment.refusal = read_outcome(form["outcome"]);
  payment.executed = payment.refusal == Code{};
  payment.position = form["position"].position();
  payment.time_ms = form["time_ms"].time_ms();
  payment.record_held = form.has("postings");
  if (!payment.record_held) return payment;
  payment.kind =
      form["kind"].named(payment_kind_name, PaymentKind::payment, PaymentKind::hold_move);
  if (!form["related"].text().empty()) payment.related = form["related"].id<PaymentId>();
  payment.code = form["code"].count();
  payment.user_data = {form["user_data"].at(0).number(), form["user_data"].at(1).number()};
  std::ranges::copy(form["reference"].text(kReferenceBytesMax), payment.reference_bytes.begin());
  std::ranges::copy(form["user"].text(kUserNameBytesMax), payment.user_bytes.begin());
  if (form.has("counterparty"))
    payment.counterparty = {form["counterparty"].id<AccountId>(),
                            form["counterparty_group"].count()};
  read_postings(reply, payment);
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
