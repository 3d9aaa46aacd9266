// Completes the lookup of a payment with what other groups have recorded.
#include "gateway/history/cross_group_reads.h"

#include "service/history/known_ids.h"

namespace casbook::gateway {

namespace {

using PastUse = std::optional<sharding::PastPayment>;

GroupReport report_past(const GroupSearch& groups, const sharding::PastPayment& past,
                        bool wants_sums) {
  return {{{past.as_info()}, {}, wants_sums ? groups.sum_refunds(past) : std::nullopt}, past};
}

// Returns the best use of the ID among the groups whose history this one keeps. As in one book, a
// payment is preferred to its refused duplicate.
Result<PastUse> find_kept_use(const sharding::GroupReader& groups,
                              const api::PaymentSelector& selector) {
  const auto rank = [](const sharding::PastPayment& use) {
    return std::tuple(!use.find_payer().is_remote, use.refusal == Code{}, use.time_ms);
  };
  PastUse best;
  bool has_gap = false;
  for (const uint32_t group : groups.list_groups()) {
    if (sharding::find_keeper(book::SlotTable(groups.core.store), group) != groups.own_group())
      continue;
    const api::Lookup uses(groups.ask(sharding::FindUses{group, selector.id.value}));
    if (uses.has_failed()) return uses.error();
    has_gap |= !uses.is_found() || uses->may_have_more;
    if (!uses.is_found()) continue;
    for (const sharding::PastPayment& use : uses->payments) {
      if (selector.slot && selector.slot != use.find_payer_slot()) continue;
      // A half record in the payee's group may not have the first payer.
      if (best && !best->find_payer().is_remote && !use.find_payer().is_remote &&
          best->find_payer_slot() != use.find_payer_slot())
        return book::refuse_shared_id(selector.id);
      if (!best || rank(*best) < rank(use)) best = use;
    }
  }
  if (best || !has_gap) return best;
  return base::error_of(Code::past_missing,
                        "payment " + base::quoted(selector.id.value.text()) + " may be in a gap");
}

}  // namespace

service::PaymentDescriber make_describer(const Call& call, const sharding::PastPayment* past) {
  if (!past) return service::PaymentDescriber(call.file->book(), call.user());
  const auto find_line = [past](Account account) -> Result<AccountInfo> {
    if (account.index >= past->lines.size()) return Code::account_missing;
    const sharding::PastPayment::Line& line = past->lines[account.index];
    return AccountInfo{.id = {line.account}, .ledger = line.ledger, .scale = line.scale};
  };
  return service::PaymentDescriber(find_line, call.user());
}

GroupReport complete_report(const GroupSearch& groups, service::PaymentReport report,
                            book::PayerSlot slot, bool wants_sums) {
  const PaymentInfo& payment = report.found.payment;
  if (!payment.record_held && payment.refusal != Code::outcome_unknown)
    if (const PastUse moved = groups.find_moved_record(payment, slot))
      return report_past(groups, *moved, wants_sums);
  if (wants_sums && payment.record_held && !report.refunded)
    if (const auto past = sharding::describe_past(groups.core(), payment))
      report.refunded = groups.sum_refunds(*past);
  return {std::move(report)};
}

Result<GroupReport> report_in_group(const GroupSearch& groups, const Book& book,
                                    const api::PaymentSelector& selector) {
  const api::Lookup own(service::PaymentFinder(book).report(selector));
  if (own.has_failed()) return own.error();
  const uint32_t group = book::SlotTable(groups.core().store).own_group();
  if (group != 0 && !selector.is_recent && !selector.position) {
    const auto kept =
        groups.run([&](const auto& reader) { return find_kept_use(reader, selector); });
    if (!kept && (own.is_absent() || kept.error().code != Code::past_missing)) return kept.error();
    if (kept && *kept && (*kept)->group != group) return report_past(groups, **kept, true);
  }
  if (!own.is_found()) return own.error();
  if (group == 0) return GroupReport{*own};
  GroupReport whole = complete_report(groups, *own, selector.slot, true);
  if (whole.report.found.payment.record_held) return whole;
  const auto slot =
      selector.slot ? selector.slot : service::find_slot_of_id(groups.core(), selector.id);
  if (!slot) return slot.error();
  whole.slot_of_id = *slot;
  return whole;
}

}  // namespace casbook::gateway
