#include "protocol/id_search.h"

#include "book/pay/foreign_ids.h"

namespace casbook::sharding {

Result<IdUse> read_id_use(const api::Core& core, const ReadIdUse& request) {
  if (request.slot >= kSlotCount) return base::bad_argument("slot: expected less than 16384");
  book::SlotCheck slots(core.store, core.tables);
  slots.begin();
  if (!slots.admit_new_id(request.slot)) return Code::slot_moving;
  const auto use = core.ids.find({request.id}, slots.scope_of(request.slot));
  if (book::is_unreadable(use)) return book::spill_unreadable();
  return IdUse{use.has_value()};
}

std::vector<uint32_t> list_remote_debit_slots(const api::Core& core, const Order& order) {
  const book::SlotTable table(core.store);
  const uint32_t own = book::slot_in_content(order.content());
  std::vector<uint32_t> slots;
  const auto add_debit = [&](const AccountId& account) {
    const uint32_t slot = slot_of(account);
    if (slot != own && !table.is_own(slot)) slots.push_back(slot);
  };
  for (uint32_t i = 0; i < order.payment.posting_count(); ++i)
    if (order.payment.postings()[i].side == Side::debit) add_debit(order.accounts[i]);
  const bool is_whole_refund =
      order.original && order.payment.posting_count() == 0 && order.relation.term == 0;
  if (is_whole_refund)
    for (const RecordedPayment::Line& line : order.original->whole().lines)
      if (line.side == Side::credit) add_debit({line.account});
  return slots;
}

Result<void> check_unused_in_slots(const GroupReader& groups, const PaymentId& id,
                                   std::span<const uint32_t> slots) {
  for (const uint32_t slot : slots) {
    const uint32_t group = book::SlotTable(groups.core.store).state(slot).group;
    if (group == groups.own_group()) return Code::slot_moving;
    const auto use = groups.ask(group, ReadIdUse{id.value, slot});
    if (!use) return use.error();
    if (use->is_used) return book::foreign_use_error();
  }
  return {};
}

}  // namespace casbook::sharding
