#include "book/pay/table_plan.h"

#include "base/assert.h"
#include "book/accounts/reading.h"
#include "book/pay/request_prefetch.h"
#include "book/user_names.h"

namespace casbook::book {

Result<void> TablePlan::read(const Compound& request, bool is_placed, PayerSlot slot) {
  is_placed_ = is_placed;
  slot_ = slot;
  return make(request, *this);
}

HoldCell& TablePlan::home_of(size_t payment) {
  CASBOOK_ASSERT(payments()[payment].terms->kind == PaymentKind::hold);
  if (homes_.size() <= payment) homes_.resize(payment + 1);
  return homes_[payment];
}

Result<bool> TablePlan::is_placed_already(size_t payment, PayerSlot slot) {
  const HoldTable& table = book_holds_.table();
  const HoldKey key = HoldKey::of_hold(payments()[payment].sent->id());
  const auto found = table.recall(key, home_of(payment), table.in_slot(slot));
  return found ? Result(found->index != 0) : found.error();
}

// The table is read before the filter, as spill_view.h demands.
bool TablePlan::is_surely_new(size_t payment) {
  const HoldTable& table = book_holds_.table();
  const HoldKey key = HoldKey::of_hold(payments()[payment].sent->id());
  if (table.find(key, home_of(payment)).index != 0) return false;
  return ids_.spill_view().rules_out({table.hash_of(key)});
}

Result<HoldCell> TablePlan::read_hold(const PlannedPayment& step) {
  const PaymentId& id = step.terms->related;
  const HoldTable& table = book_holds_.table();
  // Nearly every step is of an open hold in the table of a book without slots.
  if (!is_placed_ && !slot_ && SlotTable(store_).version() == 0) {
    const HoldCell hold = table.find(HoldKey::of_hold(id));
    if (hold.is_open() && !book_holds_.is_due(hold)) {
      prefetch_neighbours(store_, tables_, hold);
      return hold;
    }
  }
  // Progress: another round follows a commit on the account's holds, this one's or another's.
  for (;;) {
    auto found = is_placed_ && step.terms->kind == PaymentKind::capture
                     ? table.recall_captured(id, *step.sent)
                     : table.recall_hold(id, slot_);
    if (found && found->is_open()) prefetch_neighbours(store_, tables_, *found);
    if (!found || found->index == 0 || !book_holds_.is_due(*found)) return found;
    // The expiry is committed, so that a session with another clock gives the same answer.
    if (auto ended = book_holds_.try_end(*found, HoldState::expired); !ended) return ended.error();
  }
}

uint32_t TablePlan::read_ledger(uint32_t account) {
  return peek_traits(store_, tables_, account) & kLedgerMask;
}

Result<PaymentInfo> TablePlan::read_original(const Refund& refund) {
  return find_original(store_, tables_, ids_, refund);
}

Result<void> TablePlan::read_refunds(PlannedRefunds& planned) {
  // Read the floor first, because the cell of the sums can be reused once it passes the payment.
  const HoldCell head = book_holds_.table().read(0);
  if (planned.original.position.value < head.image.value[kRefundFloor]) return refunds_forgotten();
  if (&planned == refunds().data()) floor_version_ = head.image.version;
  const auto own = read_sums(book_holds_.table(), HoldKey::of_refunds(planned.original));
  if (!own) return own.error();
  const auto elsewhere = read_moved_refunds(store_, tables_, planned.original);
  if (!elsewhere) return elsewhere.error();
  planned.own = *own;
  planned.elsewhere = *elsewhere;
  planned.sums = add_sums(own->sums, *elsewhere);
  return {};
}

Result<void> TablePlan::add_refunds(const PlannedRefunds& planned, commit::WriteSet& set) {
  SumsCell after = planned.own;
  std::ranges::transform(planned.sums, planned.elsewhere, after.sums.begin(), std::minus());
  return write_sums(book_holds_, set, after);
}

Result<void> TablePlan::add_hold(size_t payment, uint64_t content, commit::WriteSet& set) {
  const PlannedPayment& planned = payments()[payment];
  const Payment& hold = *planned.sent;
  const auto cell = book_holds_.take_cell(set, HoldKey::of_hold(hold.id()), homes_[payment]);
  if (!cell) return cell.error();
  const auto date_ms = static_cast<int64_t>(set.time_ms());
  book_holds_.add_open(set, *cell,
                       {hold, planned.terms->ttl, content, date_ms, 0, tag_of_user(hold.user())});
  return book_holds_.add_id_text(set, hold.id());
}

// The cells that were found are written first. One whose sums are on disk too counts as free, and
// must not be taken for another key of this commit.
Result<void> TablePlan::add_changes(const Compound& request, const uint64_t* contents,
                                    commit::WriteSet& set) {
  CASBOOK_ASSERT(set.kind() != commit::Kind::none);
  for (const PlannedHold& hold : holds())
    book_holds_.add_update(set, hold.read, hold.after,
                           hold.ttl.count() != 0 ? std::optional(hold.ttl) : std::nullopt);
  if (!refunds().empty()) set.guard(tables_.hold(0), floor_version_);
  for (const bool is_found : {true, false})
    for (const PlannedRefunds& planned : refunds())
      if ((planned.own.cell.index != 0) == is_found)
        if (auto added = add_refunds(planned, set); !added) return added;
  for (size_t p = 0; p < request.terms.size(); ++p)
    if (request.terms[p].kind == PaymentKind::hold)
      if (auto added = add_hold(p, contents[p], set); !added)
        return request.at_payment(added.error(), p);
  return {};
}

void TablePlan::add_guards(commit::WriteSet& set) const {
  const auto guard = [&](const HoldCell& cell) {
    set.guard(tables_.hold(cell.index), cell.image.version);
  };
  for (const PlannedHold& hold : holds()) guard(hold.read);
  for (const PlannedRefunds& planned : refunds())
    guard(planned.own.cell.index != 0 ? planned.own.cell : planned.own.home);
  for (size_t p = 0; p < payments().size(); ++p)
    if (payments()[p].terms->kind == PaymentKind::hold) guard(homes_[p]);
}

}  // namespace casbook::book
