#include "service/execute/payment_views.h"

#include "book/accounts/reading.h"
#include "book/payment_kinds.h"

namespace casbook::service {

using client::PaymentView;

PaymentView view_head(const PaymentInfo& payment) {
  PaymentView view{
      .id = payment.id.value.text(), .position = payment.position, .time_ms = payment.time_ms};
  if (!payment.executed) view.refusal = payment.refusal;
  if (!payment.record_held) return view;
  view.kind = payment.kind;
  view.related = payment.related.value.text();
  view.reference = payment.reference();
  view.code = payment.code;
  view.user_data = payment.user_data;
  view.user = payment.user();
  view.counterparty_group = payment.counterparty.group;
  if (view.counterparty_group != 0) view.counterparty = payment.counterparty.account.value.text();
  return view;
}

client::Effect view_effect(std::string account, uint32_t scale, const HistoryLine& line) {
  return {std::move(account),   scale,          line.change, line.held_change,
          line.available_after, line.held_after};
}

Result<const LedgerInfo*> PaymentViewer::find_ledger_of(uint32_t account) {
  const uint64_t traits = book::peek_traits(core_.store, core_.tables, account);
  if (!(traits & book::kOpened)) return Code::account_missing;
  const auto index = static_cast<uint32_t>(traits & book::kLedgerMask);
  const auto known = std::ranges::find(ledgers_, index, &LedgerInfo::index);
  if (known != ledgers_.end()) return &*known;
  auto ledger = core_.accounts.ledger_at(index);
  if (!ledger) return Code::damaged;
  return &ledgers_.emplace_back(std::move(*ledger));
}

Result<PaymentView> PaymentViewer::view(const PaymentInfo& payment) {
  PaymentView view = view_head(payment);
  view.postings.reserve(payment.posting_count);
  for (const Posting& posting : book::postings_of(payment)) {
    const uint32_t account = posting.account.index;
    const auto ledger = find_ledger_of(account);
    if (!ledger) return ledger.error();
    view.postings.push_back({posting.side,
                             book::name_party(payment, view.postings.size(), name_account(account)),
                             (*ledger)->name, (*ledger)->scale, posting.amount});
  }
  return view;
}

Result<void> PaymentViewer::add_effect(uint32_t account, const HistoryLine& line,
                                       PaymentView& into) {
  const auto ledger = find_ledger_of(account);
  if (!ledger) return ledger.error();
  into.effects.push_back(view_effect(name_account(account), (*ledger)->scale, line));
  return {};
}

void add_refunded(const std::optional<std::array<Amount, kPaymentPostingsMax>>& sums,
                  PaymentView& into) {
  for (size_t i = 0; sums && i < into.postings.size(); ++i) into.postings[i].refunded = (*sums)[i];
}

Result<std::vector<PaymentView>> view_lines(const api::Core& core, Account account,
                                            std::span<const HistoryLine> lines) {
  std::vector<PaymentView> payments;
  payments.reserve(lines.size());
  PaymentViewer viewer(core);
  for (const HistoryLine& line : lines) {
    auto payment = viewer.view(line.payment);
    const auto added = payment ? viewer.add_effect(account.index, line, *payment) : payment.error();
    if (!added) return added.error();
    payments.push_back(std::move(*payment));
  }
  return payments;
}

Result<client::PaymentPage> view_scanned(const api::Core& core, const api::ScannedPayments& found) {
  client::PaymentPage page{.next = api::format_follow_cursor(core.store, found.last)};
  PaymentViewer viewer(core);
  for (const api::ScannedPayment& scanned : found.payments) {
    auto payment = viewer.view(scanned.payment);
    if (!payment) return payment.error();
    for (const auto& [index, line] : scanned.lines)
      if (auto added = viewer.add_effect(index, found.lines.at(index).at(line), *payment); !added)
        return added.error();
    page.payments.emplace_back(std::move(*payment)).item = scanned.item;
  }
  return page;
}

}  // namespace casbook::service
