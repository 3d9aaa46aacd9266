#include "gateway/payments/receipts.h"

#include <map>

#include "api/book_impl.h"
#include "book/accounts/reading.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"

namespace casbook::gateway {

ReceiptDetails::ReceiptDetails(const Call& call, const NamedRequest& request, bool wants_balances)
    : user_(call.client.user),
      id_(request.id()),
      slot_(call.slot),
      wants_balances_(wants_balances) {
  CASBOOK_ASSERT(call.file);
  book_ = call.file->share_book();
  if (request.is_balancing()) scale_ = request.findings.scale;
  earlier_position_ = request.findings.first_position;
  earlier_amount_ = request.findings.first_moved;
}

void ReceiptDetails::complete(client::Paid& paid, const Receipt& receipt) const {
  const bool is_earlier = !receipt.moved && receipt.position == earlier_position_;
  if (scale_) paid.moved = is_earlier ? earlier_amount_ : receipt.moved;
  if (paid.moved) paid.scale = scale_.value_or(0);
}

void ReceiptDetails::write(Reply& reply, const Receipt& receipt) const {
  if (scale_) {
    client::Paid paid;
    complete(paid, receipt);
    reply.text("amount");
    paid.moved ? reply.text(format_amount(*paid.moved, paid.scale)) : reply.nil();
  }
  if (!wants_balances_) return;
  reply.text("balances");
  // The record names the accounts, which the request of a refund may leave out.
  const auto core = BookAccess::core_of(*book_);
  const auto payment = book::look_up(core->store, core->tables, core->ids, id_, slot_);
  if (payment && payment->record_held && payment->position == receipt.position)
    write_balances(reply, *core, *payment);
  else
    reply.nil();
}

void ReceiptDetails::write_balances(Reply& reply, const api::Core& core,
                                    const PaymentInfo& payment) const {
  std::map<std::string, std::string> shown;
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    if (book::is_booked_elsewhere(payment, i)) continue;
    const auto account = core.accounts.info(payment.postings[i].account);
    if (account && user_->has_over_account(Right::read, account->ledger, account->id))
      shown[account->id.value.text()] = format_amount(payment.available[i], account->scale);
  }
  reply.map(static_cast<uint32_t>(shown.size()));
  for (const auto& [account, available] : shown) reply.text(account).text(available);
}

client::Paid view_receipt(const Receipt& receipt, const WantedDetails& details) {
  client::Paid paid{receipt.position, receipt.time_ms, receipt.replayed};
  if (details) details->complete(paid, receipt);
  return paid;
}

void write_receipt(Reply& reply, const Receipt& receipt, Level level, uint32_t group,
                   const WantedDetails& details) {
  if (reply.is_flat())
    return void(reply.answer(view_receipt(receipt, details), find_own_position(receipt, group)));
  reply.map(4 + (group != 0) + (details ? details->count_fields() : 0));
  reply.text("position").position(receipt.position);
  reply.text("replayed").integer(receipt.replayed);
  reply.text("time_ms").integer(receipt.time_ms);
  reply.text("level").text(level_name(level));
  if (group != 0) reply.text("group").integer(group);
  if (details) details->write(reply, receipt);
}

Result<void> answer_payment(Call& call, const Result<Receipt>& receipt,
                            const WantedDetails& details) {
  const bool is_new =
      receipt ? !receipt->replayed : receipt.error().recorded && !receipt.error().replayed;
  if (is_new) call.needs_confirmation = false;
  call.condition.is_lasting = receipt || receipt.error().recorded;
  if (!receipt) return receipt.error();
  const uint32_t group = call.slot ? book::SlotTable(call.file->core().store).head().group : 0;
  write_receipt(call.reply, *receipt, call.condition.level, group, details);
  return {};
}

}  // namespace casbook::gateway
