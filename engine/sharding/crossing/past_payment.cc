#include "crossing/past_payment.h"

#include "book/accounts/slot_table.h"
#include "book/pay/refunded_sums.h"

namespace casbook::sharding {

bool PastPayment::is_sound() const {
  const auto is_line = [](const Line& line) {
    return line.scale <= kScaleMax && line.side <= Side::credit && line.amount >= 0;
  };
  return !lines.empty() && lines.size() <= kPaymentPostingsMax &&
         std::ranges::all_of(lines, is_line) && kind <= PaymentKind::hold_move &&
         balanced <= BalancedSide::credit;
}

uint32_t PastPayment::find_line(const ExternalId& account) const {
  return static_cast<uint32_t>(std::ranges::find(lines, account, &Line::account) - lines.begin());
}

const PastPayment::Line& PastPayment::find_payer() const {
  const auto debit = std::ranges::find(lines, Side::debit, &Line::side);
  return debit == lines.end() ? lines.at(0) : *debit;
}

PaymentInfo PastPayment::as_info() const {
  CASBOOK_ASSERT(is_sound());
  PaymentInfo info{.id = {id},
                   .executed = refusal == Code{},
                   .refusal = refusal,
                   .position = {position},
                   .time_ms = time_ms,
                   .record_held = true,
                   .code = code,
                   .user_data = user_data,
                   .kind = kind,
                   .related = {related.value_or(ExternalId{})},
                   .ttl = std::chrono::milliseconds(ttl_ms),
                   .linked = linked,
                   .keeps_hold = keeps_hold,
                   .balanced = balanced,
                   .closes_account = closes_account,
                   .asked = asked,
                   .counterparty = {{counterparty.value_or(ExternalId{})}, peer}};
  reference.copy(info.reference_bytes.data(), kReferenceBytesMax);
  user.copy(info.user_bytes.data(), kUserNameBytesMax);
  if (hold_line < lines.size()) info.hold = {{hold_line, 0}, hold[0], hold[1], hold[2]};
  for (const Line& line : lines) {
    const uint32_t i = info.posting_count++;
    info.postings[i] = {{find_line(line.account), 0}, line.side, line.amount};
    info.available[i] = line.available;
    if (line.is_remote) book::name_remote_account(info, i, line.account.text());
  }
  return info;
}

Result<PastPayment> describe_past(const api::Core& core, const PaymentInfo& payment) {
  CASBOOK_ASSERT(payment.record_held);
  const auto if_given = [](const ExternalId& id) {
    return book::is_given({id}) ? std::optional(id) : std::nullopt;
  };
  const auto postings = book::postings_of(payment);
  PastPayment past{.group = book::SlotTable(core.store).own_group(),
                   .id = payment.id.value,
                   .refusal = payment.refusal,
                   .position = payment.position.value,
                   .time_ms = payment.time_ms,
                   .kind = payment.kind,
                   .related = if_given(payment.related.value),
                   .code = payment.code,
                   .user_data = payment.user_data,
                   .reference = std::string(payment.reference()),
                   .user = std::string(payment.user()),
                   .ttl_ms = payment.ttl.count(),
                   .linked = payment.linked,
                   .keeps_hold = payment.keeps_hold,
                   .balanced = payment.balanced,
                   .closes_account = payment.closes_account,
                   .asked = payment.asked,
                   .hold_line = book::first_posting_of(postings, payment.hold.account.index),
                   .hold = {payment.hold.held_change, payment.hold.amount, payment.hold.captured},
                   .counterparty = if_given(payment.counterparty.account.value),
                   .peer = payment.counterparty.group};
  for (size_t i = 0; i < postings.size(); ++i) {
    auto account = core.accounts.info(postings[i].account);
    if (!account) return account.error();
    if (book::is_booked_elsewhere(payment, i))
      if (const auto remote = AccountId::parse(payment.remote_accounts[i].data()))
        account->id = *remote;
    past.lines.push_back({account->id.value, account->ledger, account->scale, postings[i].side,
                          postings[i].amount, payment.available[i],
                          core.tables.is_transit(postings[i].account.index)});
  }
  return past;
}

Result<void> add_refund_facts(const api::Core& core, const log::Record& record, PastPayment& past) {
  if (past.refusal != Code{} || past.kind > PaymentKind::capture) return {};
  if (const auto note =
          past.peer != 0 ? book::read_crossing_note(core.tables, record) : std::nullopt) {
    past.attempt = note->attempt;
    if (note->details.empty()) past.booked_debit = note->payer_debit;
  }
  const book::HoldTable table(core.store, core.tables);
  const auto sums = book::read_sums(
      table, book::HoldKey::of_refunds({.id = {past.id}, .position = {past.position}}));
  if (!sums) return sums.error();
  past.refunded = sums->sums;
  past.are_refunds_forgotten = past.position < table.refund_floor();
  past.has_scoped_id = book::has_scoped_id(core.store, core.tables, {past.position});
  return {};
}

}  // namespace casbook::sharding
