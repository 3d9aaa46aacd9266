// What Crossings does in the payee's group.
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/ids/long_ids.h"
#include "crossing/crossings.h"
#include "crossing/transit.h"

namespace casbook::book {

Result<Decision> Crossings::decide(const PeerIdentity& identity, Credit credit, Ruling ruling) {
  const uint32_t source = identity.group;
  const CrossingNote about{{{credit.payer.value_or(ExternalId{})}, source},
                           credit.attempt,
                           credit.content,
                           credit.payer_debit};
  const auto note = admit_note(about);
  if (!note) return note.error();
  if (!*note) credit.user.clear();
  // With this note, the group still accepts such credits while one of its hosts is down.
  if (credit.payer && (credit.amount == 0 || credit.payer->has_digest()))
    (void)admit_long_ids(writer_, tables_, kZeroAmounts);
  const SlotTable table(store_);
  // Progress: another round follows a commit on the payee, or on one of the two tables.
  for (;;) {
    if (auto begun = begin_attempt(identity); !begun) return begun.error();
    // Before the decision, whose cell another key may take as soon as this has passed it.
    const auto settled = commit::read_cell<1>(store_, writer_.executor(), table.unit(source));
    if (credit.attempt < settled.value[kSettled] &&
        !base::mutated(base::Mutant::credit_stale_taken))
      return Code::payment_too_old;
    HoldCell home;
    const HoldCell found = holds_.table().find({{source, credit.attempt}, kDecisionState}, home);
    if (const uint64_t word = found.image.value[kDecided]; found.index != 0)
      return Decision{static_cast<Code>(word & 0xffff), static_cast<uint32_t>(word >> 16)};
    auto decision = judge_credit(credit, ruling, credit.payer ? *note : nullptr);
    if (!decision) return decision;
    if (ruling == Ruling::credit && decision->code != Code{})
      return base::error_of(
          decision->code == Code::payee_missing ? Code::account_missing : decision->code,
          "the payee of payment " + base::quoted(credit.id.text()));
    if (auto added = add_decision(source, credit, *decision, home); !added) return added.error();
    set_.guard(table.unit(source), settled.version);
    const auto done = try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done) return decision;
  }
}

// Plans the credit, or what makes its refusal true at the commit.
Result<Decision> Crossings::judge_credit(const Credit& credit, Ruling ruling,
                                         const CrossingNote* note) {
  set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
  if (ruling == Ruling::refuse) return Decision{Code::payee_missing};
  const SlotState slot = SlotTable(store_).state(slot_of(AccountId{credit.payee}));
  const SlotStanding standing = standing_of(slots_.head(), slot);
  if (standing == SlotStanding::fenced) return Code::slot_moving;
  if (standing != SlotStanding::served) return Decision{Code::slot_moved, slot.group};
  const auto payee = accounts_.find({credit.payee});
  const auto ledger = accounts_.find_ledger(credit.ledger);
  if (!payee || !ledger || ledger->index != payee->ledger || ledger->scale != credit.scale ||
      !slots_.admit_account(payee->index))
    return Decision{Code::payee_missing};
  const auto transit = open_transit(writer_, tables_, payee->ledger);
  if (!transit) return transit.error();
  const Payment payment = payment_of(credit, *transit, *payee);
  Code code{};
  if (ruling == Ruling::credit) {
    if (auto added = add_available(transit->index, -credit.amount); !added) return added.error();
    if (auto added = add_available(payee->index, credit.amount); !added) return added.error();
  } else {
    balances_.clear();
    PlannedPayment planned(payment, kPlainTerms);
    code = balances_.judge({&planned, 1}).code;
    const auto owed = commit::peek_word(store_, tables_.account(transit->index), kAvailable).value;
    if (code == Code::amount_overflow ||
        WideAmount{static_cast<Amount>(owed)} - credit.amount < kTransitMin)
      return Decision{Code::ceiling_exceeded};
    code == Code{} ? balances_.add_changes(set_) : balances_.add_refusal(set_, code);
  }
  set_.describe(code == Code{} ? commit::Kind::payment : commit::Kind::refusal,
                base::wall_clock_ms());
  const PaymentTerms terms = note && credit.refunded
                                 ? PaymentTerms{PaymentKind::refund, {*credit.refunded}}
                                 : PaymentTerms{};
  note_plainly(set_, payment, code, {.terms = terms, .crossing = note});
  return Decision{code};
}

Result<void> Crossings::add_decision(uint32_t source, const Credit& credit,
                                     const Decision& decision, const HoldCell& home) {
  const auto ledger = accounts_.find_ledger(credit.ledger);
  const uint64_t words[] = {static_cast<uint64_t>(decision.code) | decision.group << 16,
                            static_cast<uint64_t>(credit.amount), ledger ? ledger->index : 0};
  return add_keyed(holds_, set_, {{source, credit.attempt}, kDecisionState}, home, words);
}

Result<void> Crossings::settle(const PeerIdentity& source, uint64_t below) {
  const Unit unit = SlotTable(store_).unit(source.group);
  // Progress: a conflict means that another call changed the cell.
  for (;;) {
    const auto cell = commit::read_cell<1>(store_, writer_.executor(), unit);
    if (auto begun = begin_attempt(source); !begun) return begun;
    if (cell.value[kSettled] >= below) return {};
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    set_.set(unit, kSettled, cell.version, below, cell.value[kSettled]);
    const auto done = try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done) return {};
  }
}

}  // namespace casbook::book
