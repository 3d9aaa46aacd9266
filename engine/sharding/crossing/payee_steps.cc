// What Crossings does in the payee's group.
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "crossing/crossings.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::sharding {

namespace {

// A refund that debits both groups can be sent to either, by reordering its postings. Each attempt
// stores its ID before its target looks here, so at least one of two such attempts sees the other.
Result<bool> has_begun_here(const book::PaymentIds& ids, const book::SlotCheck& slots,
                            const PaymentId& id, std::span<const CreditLine> lines) {
  for (const CreditLine& line : lines) {
    if (!line.is_of_target || line.side != Side::debit) continue;
    const uint32_t slot = slot_of(AccountId{line.account});
    if (auto admitted = slots.admit_new_id(slot); !admitted) return admitted.error();
    const auto use = ids.find(id, slots.scope_of(slot));
    if (book::is_unreadable(use)) return book::spill_unreadable();
    if (use) return true;
  }
  return false;
}

}  // namespace

Result<Decision> Crossings::decide(const book::PeerIdentity& identity, const Credit& credit,
                                   DecisionPolicy policy) {
  const uint32_t source = identity.group;
  CASBOOK_ASSERT(source != 0 && source <= kGroupsMax);
  const book::SlotTable table(store_);
  // Progress: another round follows a commit on the payee, or on one of the two tables.
  for (;;) {
    if (auto begun = begin_attempt(identity); !begun) return begun.error();
    // Before the decision, whose cell another key may take as soon as this has passed it.
    const auto settled = commit::read_cell<1>(store_, writer_.executor(), table.unit(source));
    if (credit.attempt < settled.value[book::kSettled] &&
        !base::mutated(base::Mutant::credit_stale_taken))
      return Code::payment_too_old;
    book::HoldCell home;
    const book::HoldCell found =
        holds_.table().find({{source, credit.attempt}, book::kDecisionState}, home);
    if (const uint64_t word = found.image.value[kDecided]; found.index != 0)
      return Decision{static_cast<Code>(word & 0xffff), static_cast<uint32_t>(word >> 16)};
    auto decision = judge_credit(source, credit, policy);
    if (!decision) return name_lost_payment(decision.error(), credit);
    if (policy == DecisionPolicy::credit && decision->code != Code{})
      return base::error_of(decision->code,
                            "the payee of payment " + base::quoted(credit.id.text()));
    if (auto added = add_decision(source, credit, *decision, home); !added) return added.error();
    set_.guard(table.unit(source), settled.version);
    const auto done = book::try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done) return decision;
  }
}

bool Crossings::has_decided(uint32_t source, uint64_t attempt) const {
  return holds_.table().find({{source, attempt}, book::kDecisionState}).index != 0 ||
         attempt < book::SlotTable(store_).group_word(source, book::kSettled);
}

// Plans this group's postings, or what makes their refusal true at the commit.
Result<Decision> Crossings::judge_credit(uint32_t source, const Credit& credit,
                                         DecisionPolicy policy) {
  const int64_t date_ms = base::wall_clock_ms();
  set_.describe(commit::Kind::place_slots, date_ms);
  if (policy == DecisionPolicy::refuse) return Decision{Code::payee_missing};
  const std::vector<CreditLine> lines = credit.list_lines();
  if (auto placed = judge_slots(credit, lines); !placed || placed->code != Code{}) return placed;
  const auto payment = resolve(credit, lines, true);
  if (!payment) {
    const Code code = payment.error().code;
    if (code == Code::account_missing && policy != DecisionPolicy::credit)
      return Decision{Code::payee_missing};
    // The payee need not wait for a ledger that only the payer uses.
    if (code == Code::ledger_missing && credit.is_whole() && !credit.is_more_than_credit())
      return judge_credit(source, credit.make_booking(), policy);
    return payment.error();
  }
  const std::vector<RefundShare> shares = credit.unpack_details().shares;
  const auto sums = count_shares(*payment, shares, true, 1);
  if (!sums) return sums.error();
  Result<Decision> decision = Decision{};
  if (policy == DecisionPolicy::credit) {
    if (auto added = add_postings(*payment); !added) return added.error();
  } else {
    const Result<bool> is_duplicate = has_begun_here(ids_, slots_, {credit.id}, lines);
    if (!is_duplicate) return is_duplicate.error();
    if (*is_duplicate) return Decision{Code::payment_conflict};
    if (const Code refusal = judge_shares(shares, *sums); refusal != Code{})
      return Decision{refusal};
    decision = judge_balances(*payment);
    if (!decision) return decision;
    if (decision->code == Code::amount_overflow) return Decision{Code::ceiling_exceeded};
  }
  const bool is_paid = decision->code == Code{};
  if (is_paid)
    if (auto added = add_sums_cells(sums); !added) return added.error();
  set_.describe(is_paid ? commit::Kind::payment : commit::Kind::refusal, date_ms);
  const PaymentTerms terms = credit.terms();
  const book::CrossingNote note = make_note(credit, lines, source, true);
  note_plainly(set_, *payment, decision->code, {.terms = terms, .crossing = &note});
  return decision;
}

// Only a single credit follows its account. Several accounts may have parted, and the limits of a
// refund hold only in this group.
Result<Decision> Crossings::judge_slots(const Credit& credit,
                                        std::span<const CreditLine> lines) const {
  for (const CreditLine& line : lines) {
    if (!line.is_of_target) continue;
    const book::SlotState slot = book::SlotTable(store_).state(slot_of(AccountId{line.account}));
    const book::SlotStatus standing = book::status_of(slots_.head(), slot);
    if (standing == book::SlotStatus::fenced) return Code::slot_moving;
    if (standing == book::SlotStatus::served) continue;
    return credit.is_more_than_credit() ? Decision{Code::payee_missing}
                                        : Decision{Code::slot_moved, slot.group};
  }
  return Decision{};
}

// The floor is read after the sums, so it has passed any that were missed because they are gone.
Code Crossings::judge_shares(std::span<const RefundShare> shares,
                             std::span<const book::SumsCell> after) {
  if (after.empty()) return {};
  const book::HoldCell floor = holds_.table().read(0);
  set_.guard(tables_.hold(0), floor.image.version);
  for (const RefundShare& share : shares) {
    const auto cell = std::ranges::find(after, share.key, &book::SumsCell::key);
    if (!share.is_of_target || cell == after.end()) continue;
    const uint64_t position = share.position();
    const bool is_gone = position != 0 && (position < floor.image.value[book::kRefundFloor] ||
                                           log::Ancestry(store_).has_dropped({position}));
    if (is_gone || book::SlotTable(store_).state(share.slot).epoch != share.epoch)
      return Code::payee_missing;
    if (cell->sums[share.index] > share.limit) return Code::refund_exceeded;
  }
  return {};
}

// Adds nothing to the commit if the decision is amount_overflow.
Result<Decision> Crossings::judge_balances(const Payment& payment) {
  book::PlannedPayment planned(payment, book::kPlainTerms);
  book::Verdict verdict;
  balances_.clear();
  // Progress: another round follows the end of a hold.
  for (Result<bool> was_due = true; *was_due;) {
    verdict = balances_.judge({&planned, 1});
    was_due = book::expire_needed_hold(
        {&planned, 1}, verdict, [&](uint32_t index) { return holds_.expire_first_due(index); });
    if (!was_due) return was_due.error();
  }
  for (const Posting& posting : book::postings_of(payment)) {
    const uint32_t account = posting.account.index;
    const book::WideAmount net = book::net_of(book::postings_of(payment), account);
    if (net >= 0 || !tables_.is_transit(account)) continue;
    const uint64_t owed =
        commit::peek_word(store_, tables_.account(account), book::kAvailable).value;
    if (static_cast<Amount>(owed) + net < kTransitMin) return Decision{Code::amount_overflow};
  }
  if (verdict.code == Code{})
    balances_.add_changes(set_);
  else if (verdict.code != Code::amount_overflow)
    balances_.add_refusal(set_, verdict.code);
  return Decision{verdict.code};
}

// Money crosses only in the ledger of the payee.
Result<void> Crossings::add_decision(uint32_t source, const Credit& credit,
                                     const Decision& decision, const book::HoldCell& home) {
  book::WideAmount received = credit.lines.empty() ? credit.amount : 0;
  for (const CreditLine& line : credit.lines)
    if (line.is_of_target && line.ledger == credit.ledger)
      received += book::signed_amount({{}, line.side, line.amount});
  const auto ledger = accounts_.find_ledger(credit.ledger);
  const uint64_t words[] = {static_cast<uint64_t>(decision.code) | decision.group << 16,
                            static_cast<uint64_t>(received), ledger ? ledger->index : 0};
  return add_keyed(holds_, set_, {{source, credit.attempt}, book::kDecisionState}, home, words);
}

Result<void> Crossings::settle(const book::PeerIdentity& source, uint64_t below) {
  CASBOOK_ASSERT(source.group != 0 && source.group <= kGroupsMax);
  const book::Unit unit = book::SlotTable(store_).unit(source.group);
  // Progress: a conflict means that another call changed the cell.
  for (;;) {
    const auto cell = commit::read_cell<1>(store_, writer_.executor(), unit);
    if (auto begun = begin_attempt(source); !begun) return begun;
    if (cell.value[book::kSettled] >= below) return {};
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    set_.set(unit, book::kSettled, cell.version, below, cell.value[book::kSettled]);
    const auto done = book::try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done) return {};
  }
}

}  // namespace casbook::sharding
