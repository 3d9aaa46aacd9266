// What Crossings does in a restored book that has lost the source's booking of a payment.
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "crossing/crossings.h"
#include "crossing/transit.h"

namespace casbook::sharding {

Result<void> Crossings::restore_debit(const book::PeerIdentity& target, const Credit& credit) {
  CASBOOK_ASSERT(credit.is_sound());
  book::PaymentIds::Key key;
  ids_.make_key({credit.id}, key);
  // Progress: another round follows a commit on the table of slots, the hold, or the ID's bucket.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    if (auto begun = begin_attempt(target); !begun) return begun;
    const auto known =
        ids_.find(key, {book::slot_in_content(credit.content), slots_.head().placed});
    if (book::is_unreadable(known)) return book::spill_unreadable();
    if (known && known->code == 0 && known->content == credit.content) return {};
    const auto done = try_restore_debit(target.group, credit);
    if (!done) return name_lost_payment(done.error(), credit);
    if (*done) return {};
  }
}

Error Crossings::name_lost_payment(Error error, const Credit& credit) {
  if (error.code == Code::account_missing || error.code == Code::ledger_missing)
    error.detail += " of payment " + base::quoted(credit.id.text());
  return error;
}

Result<bool> Crossings::try_restore_debit(uint32_t target, const Credit& credit) {
  const std::vector<CreditLine> lines = credit.list_lines();
  const auto payment = resolve(credit, lines, false);
  if (!payment) return payment.error();
  const CreditDetails details = credit.unpack_details();
  const PaymentTerms terms = credit.terms();
  const int64_t date_ms = base::wall_clock_ms();
  set_.describe(commit::Kind::payment, date_ms);
  HoldEffect effect{};
  if (terms.kind == PaymentKind::capture) {
    const Account account = payment->postings()[details.hold.line].account;
    book::HoldCell home;
    const book::HoldTable& table = holds_.table();
    const auto hold = table.recall(book::HoldKey::of_hold(terms.related), home,
                                   table.in_slot(table.slot_of_account(account.index)));
    if (!hold) return hold.error();
    if (hold->index == 0) {
      const auto placed = try_restore_hold(terms.related, account, details.hold, home);
      return placed ? Result<bool>(false) : placed;
    }
    if (hold->payee_group() != 0) return book::expect_open(*hold, terms.related).error();
    // Any other hold is an earlier one that had the same ID.
    if (hold->is_open() && hold->account() == account.index &&
        hold->image.value[book::kHoldContent] == details.hold.content)
      effect = add_restored_capture(*hold, *payment, details.hold.amount, terms.keeps_hold);
  }
  if (auto added = add_postings(*payment, effect); !added) return added.error();
  if (auto added = add_sums_cells(count_shares(*payment, details.shares, false, 1)); !added)
    return added.error();
  const book::CrossingNote note = make_note(credit, lines, target, false);
  note_plainly(
      set_, *payment, {},
      {.terms = terms, .hold = effect, .crossing = &note, .original_lsn = details.original_lsn});
  return try_answer({credit.id}, {.time_ms = date_ms, .content = credit.content});
}

// The hold gets its ID back too. A client that resends it could otherwise capture it once more.
Result<bool> Crossings::try_restore_hold(const PaymentId& id, Account account,
                                         const CapturedHold& lost, const book::HoldCell& home) {
  const int64_t date_ms = base::wall_clock_ms();
  const std::chrono::milliseconds left(std::max(lost.expires_ms, date_ms + 1) - date_ms);
  const PaymentTerms terms{.kind = PaymentKind::hold,
                           .ttl = lost.expires_ms == INT64_MAX ? kHoldForever : left};
  Payment hold(id);
  hold.debit(account, lost.amount).code(static_cast<uint32_t>(lost.code_word));
  set_.describe(commit::Kind::hold, date_ms);
  const auto cell = holds_.take_cell(set_, book::HoldKey::of_hold(id), home);
  if (!cell) return cell.error();
  const auto user_tag = static_cast<uint32_t>(lost.code_word >> 32);
  holds_.add_open(set_, *cell, {hold, terms.ttl, lost.content, date_ms, 0, user_tag});
  if (auto added = holds_.add_id_text(set_, id); !added) return added.error();
  if (auto added = add_funds(account.index, 0, lost.amount); !added) return added.error();
  note_plainly(set_, hold, {}, {terms, {account, lost.amount, lost.amount}});
  return try_answer(id, {.time_ms = date_ms, .content = lost.content});
}

// `amount` is what the hold had when it was captured, because a change of it may be lost too.
HoldEffect Crossings::add_restored_capture(const book::HoldCell& hold, const Payment& capture,
                                           Amount amount, bool keeps_hold) {
  const auto debited =
      static_cast<Amount>(-book::net_of(book::postings_of(capture), hold.account()));
  HoldEffect effect{.account = {hold.account(), 0}, .captured = hold.captured() + debited};
  effect.amount = std::max(amount, effect.captured);
  effect.held_change = (keeps_hold ? effect.amount - effect.captured : 0) - hold.held();
  book::HoldCell after = hold;
  uint64_t* const words = after.image.value;
  words[book::kHoldInfo] = book::with_state(
      words[book::kHoldInfo], book::hold_state_after(PaymentKind::capture, keeps_hold, effect));
  words[book::kHoldAmount] = static_cast<uint64_t>(effect.amount);
  words[book::kHoldCaptured] = static_cast<uint64_t>(effect.captured);
  holds_.add_update(set_, hold, after, std::nullopt);
  return effect;
}

}  // namespace casbook::sharding
