// What Crossings does in the payer's group.
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/ids/long_ids.h"
#include "book/pay/pay.h"
#include "book/pay/refunded_sums.h"
#include "crossing/crossings.h"
#include "crossing/transit.h"

namespace casbook::book {

namespace {

uint64_t with_payee_group(uint64_t info, uint32_t group) {
  return (info & ~(uint64_t{0xff} << 24)) | group << 24;
}

// A payment is recorded as the capture of the hold that has its ID.
PaymentTerms recorded_terms_of(const CrossingOrder& order) {
  if (order.kind == PaymentKind::payment) return {PaymentKind::capture, order.payment.id()};
  return {.kind = order.kind, .related = order.related, .keeps_hold = order.keeps_hold};
}

}  // namespace

Payment payment_of(const Credit& credit, Account from, Account to) {
  Payment payment({credit.id});
  payment.debit(from, credit.amount).credit(to, credit.amount).code(credit.code);
  payment.user_data(credit.user_data[0], credit.user_data[1]).reference(credit.reference);
  payment.user(credit.user);
  return payment;
}

std::optional<Crossings::OpenCredit> Crossings::read_credit(uint32_t cell, uint32_t group) const {
  const HoldCell hold = holds_.table().read(cell);
  if (!hold.is_crossing() || hold.payee_group() != group) return std::nullopt;
  const auto stored = read_order(store_, tables_, holds_.table(), hold);
  if (!stored) return std::nullopt;
  const CrossingOrder& order = stored->order;
  const Payment& payment = order.payment;
  const uint32_t payer = order.find_payer();
  const auto ledger = accounts_.ledger_at(payment.postings()[order.remote].account.ledger);
  if (!ledger) return std::nullopt;
  OpenCredit open{
      .credit = {.attempt = hold.image.word_version[kHoldInfo],
                 .id = payment.id().value,
                 .payee = order.payee.value,
                 .ledger = ledger->name,
                 .scale = ledger->scale,
                 .amount = payment.postings()[order.remote].amount,
                 .code = payment.code(),
                 .user_data = payment.user_data(),
                 .reference = std::string(payment.reference()),
                 .user = std::string(payment.user()),
                 .payer = accounts_.id_at(payment.postings()[payer].account.index),
                 .content = order.content,
                 .payer_debit = order.debit_of(payer)},
      .since_ms = hold.crossing_since_ms(),
      .cells = static_cast<uint32_t>(stored->cells.size() + order.list_debited().size())};
  if (order.kind == PaymentKind::refund) open.credit.refunded = order.related.value;
  if (order.kind == PaymentKind::capture) open.credit.hold = order.related.value;
  return open;
}

Result<void> Crossings::begin_attempt(const PeerIdentity& identity) {
  set_.clear();
  slots_.begin();
  slots_.add_to(set_);
  return SlotTable(store_).check_current(identity);
}

Result<const CrossingNote*> Crossings::admit_note(const CrossingNote& note) {
  const Result<bool> is_admitted = admit_users(writer_, tables_);
  if (!is_admitted) return is_admitted.error();
  return *is_admitted ? &note : nullptr;
}

// It is written even if it stays, because a statement reads it from the record.
Result<void> Crossings::add_available(uint32_t account, WideAmount change) {
  if (!fits_amount(change) || !can_take(store_, tables_, {account, 0}, static_cast<Amount>(change)))
    return Code::amount_overflow;
  set_.add(tables_.account(account), kAvailable, static_cast<Amount>(change), INT64_MIN, INT64_MAX);
  return {};
}

Result<void> Crossings::finish(const PeerIdentity& target, const Credit& credit,
                               const Decision& decision) {
  const HoldKey key = HoldKey::of_hold({credit.hold.value_or(credit.id)});
  // Progress: another round follows a commit on the account's holds, or on the id's bucket.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    const HoldCell hold = holds_.table().find(key);
    if (!hold.is_crossing() || hold.image.word_version[kHoldInfo] != credit.attempt) return {};
    if (auto begun = begin_attempt(target); !begun) return begun;
    const auto done = try_finish(hold, decision);
    if (!done) return done.error();
    if (*done) return {};
  }
}

// No slot is checked: none moves while a crossing has a posting to one of its accounts.
Result<bool> Crossings::try_finish(const HoldCell& hold, const Decision& decision) {
  if (decision.code == Code::slot_moved) {
    if (decision.group == 0 || decision.group > kGroupsMax) return Code::damaged;
    holds_.put(set_, hold, kHoldInfo,
               with_payee_group(hold.image.value[kHoldInfo], decision.group));
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    return try_commit(writer_, set_);
  }
  auto stored = read_order(store_, tables_, holds_.table(), hold);
  const auto legs = stored ? find_legs(hold, stored->order) : Code::damaged;
  const bool is_paid = decision.code == Code{};
  if (!legs || (is_paid && legs->size() + 1 != stored->order.list_debited().size())) {
    const bool has_changed = holds_.table().read(hold.index).image.version != hold.image.version;
    return has_changed ? Result<bool>(false) : Code::damaged;
  }
  CrossingOrder& order = stored->order;
  if (!is_paid && !legs->empty()) {
    if (auto added = add_release(legs->front(), order.payment.user()); !added) return added.error();
    const auto released = try_commit(writer_, set_);
    return released ? Result<bool>(false) : released;
  }
  auto postings = order.payment.postings();
  const auto transit = open_transit(writer_, tables_, postings[order.remote].account.ledger);
  if (!transit) return transit.error();
  postings[order.remote].account = *transit;
  order.payment = with_postings(order.payment, {postings.data(), order.payment.posting_count()});
  const CrossingNote about{{order.payee, hold.payee_group()},
                           hold.image.word_version[kHoldInfo],
                           order.content,
                           order.debit_of(order.find_payer())};
  const auto note = order.has_extension() ? &about : admit_note(about);
  if (!note) return note.error();
  const auto added = is_paid ? add_payment(hold, order, *legs, *note)
                             : add_refusal(hold, order, decision.code, *note);
  if (!added) return added.error();
  for (const HoldCell& part : stored->cells) holds_.put(set_, part, kHoldInfo, kSpentState);
  return try_answer(order.payment.id(), {.code = static_cast<uint8_t>(decision.code),
                                         .time_ms = static_cast<int64_t>(set_.time_ms()),
                                         .content = order.content});
}

Result<bool> Crossings::try_answer(const PaymentId& id, const IdAnswer& answer) {
  PaymentIds::Key key;
  ids_.make_key(id, key);
  const auto planned = ids_.put(writer_.executor(), key, slots_.head().placed, answer, set_);
  if (planned == IdPlan::Kind::window_full) return window_full(writer_, tables_);
  return planned == IdPlan::Kind::fresh ? try_commit(writer_, set_) : false;
}

// Returns the further holds of the payment that are still open.
Result<std::vector<HoldCell>> Crossings::find_legs(const HoldCell& hold,
                                                   const CrossingOrder& order) const {
  std::vector<HoldCell> legs;
  for (const uint32_t posting : order.list_debited()) {
    const uint32_t account = order.payment.postings()[posting].account.index;
    if (account >= tables_.account_count()) return Code::damaged;
    if (account == hold.account()) continue;
    const HoldCell leg = holds_.table().find(HoldKey::of_hold(order.id_of_leg(posting)));
    if (leg.is_open() && leg.payee_group() == kFurtherLeg) legs.push_back(leg);
  }
  return legs;
}

// The accounts were judged when the money was held, so no limit binds now. The record is a list if
// there are further legs, whose voids then precede the payment.
Result<void> Crossings::add_payment(const HoldCell& hold, const CrossingOrder& order,
                                    std::span<const HoldCell> legs, const CrossingNote* note) {
  const Payment& payment = order.payment;
  const auto postings = postings_of(payment);
  const int64_t date_ms = base::wall_clock_ms();
  const auto debited = static_cast<Amount>(-net_of(postings, hold.account()));
  const HoldEffect effect{{hold.account(), 0},
                          order.keeps_hold ? -debited : -hold.held(),
                          hold.amount(),
                          hold.captured() + debited};
  for (uint32_t i = 0; i < postings.size(); ++i) {
    if (!is_first_of_account(payment, i)) continue;
    const uint32_t account = postings[i].account.index;
    const WideAmount net = net_of(postings, account);
    const Amount released = account == hold.account()
                                ? -effect.held_change
                                : static_cast<Amount>(std::max<WideAmount>(-net, 0));
    if (auto added = add_available(account, net + released); !added) return added;
    if (released != 0) set_.add(tables_.account(account), kHeld, -released, 0, INT64_MAX);
  }
  const bool is_list = !legs.empty();
  set_.describe(is_list ? commit::Kind::linked_payments : commit::Kind::payment, date_ms);
  if (is_list) set_.note(legs.size() + 1);
  const PaymentTerms void_terms{PaymentKind::hold_void};
  for (const HoldCell& leg : legs) {
    holds_.add_end(set_, leg, HoldState::voided, date_ms);
    holds_.put(set_, leg, kHoldInfo, kSpentState);
    const HoldEffect back = effect_of_return(leg);
    note_plainly(set_, Payment(leg.id()).add(posting_of(back)), {}, {void_terms, back, 0, true});
  }
  const PaymentTerms terms = recorded_terms_of(order);
  note_plainly(set_, payment, {},
               {.terms = terms,
                .hold = effect,
                .is_in_list = is_list,
                .crossing = note,
                .original_lsn = order.original_lsn});
  if (hold.is_being_captured()) {
    add_captured_state(hold, effect, hold_state_after(order.kind, order.keeps_hold, effect));
    return {};
  }
  holds_.add_end(set_, hold, HoldState::captured, date_ms);
  holds_.put(set_, hold, kHoldInfo, kSpentState);
  return {};
}

// Gives a hold that was being captured back to its owner.
void Crossings::add_captured_state(const HoldCell& hold, const HoldEffect& effect,
                                   HoldState state) {
  CASBOOK_ASSERT(hold.is_being_captured());
  HoldCell after = hold;
  uint64_t& info = after.image.value[kHoldInfo];
  info = with_payee_group(with_state(info, state), 0);
  after.image.value[kHoldCaptured] = static_cast<uint64_t>(effect.captured);
  holds_.put(set_, hold, kHoldEndedMs, 0);
  holds_.add_update(set_, hold, after, std::nullopt);
  holds_.put(set_, hold, kHoldInfo, info);
}

Result<void> Crossings::add_refusal(const HoldCell& hold, const CrossingOrder& order, Code code,
                                    const CrossingNote* note) {
  if (!hold.is_being_captured()) {
    if (auto added = add_release(hold, order.payment.user()); !added) return added;
    return order.kind == PaymentKind::refund ? take_back_sums(order) : Result<void>();
  }
  set_.describe(commit::Kind::refusal, base::wall_clock_ms());
  add_captured_state(hold, {.captured = hold.captured()}, HoldState::open);
  const PaymentTerms terms = recorded_terms_of(order);
  note_plainly(set_, order.payment, code, {.terms = terms, .crossing = note});
  return {};
}

Result<void> Crossings::add_release(const HoldCell& hold, std::string_view user) {
  if (!can_take(store_, tables_, {hold.account(), 0}, hold.held())) return Code::amount_overflow;
  holds_.add_return(set_, hold, HoldState::voided, user);
  holds_.put(set_, hold, kHoldInfo, kSpentState);
  return {};
}

Result<void> Crossings::take_back_sums(const CrossingOrder& order) {
  const auto entries = std::span(order.sums).first(order.payment.posting_count());
  for (const SumsEntry& entry : entries) {
    if (std::ranges::find(entries, entry.key, &SumsEntry::key) !=
        entries.begin() + (&entry - entries.data()))
      continue;
    auto cell = read_sums(holds_.table(), entry.key);
    if (!cell) return cell.error();
    if (cell->sums == Refunded{}) continue;  // The book has discarded them.
    for (size_t i = 0; i < entries.size(); ++i)
      if (entries[i].key == entry.key)
        cell->sums[entries[i].index] -= order.payment.postings()[i].amount;
    if (auto written = write_sums(holds_, set_, *cell); !written) return written;
  }
  return {};
}

Result<void> Crossings::restore_debit(const PeerIdentity& target, const Credit& credit) {
  const auto payer = accounts_.find({credit.payer.value_or(ExternalId{})});
  const auto ledger = accounts_.find_ledger(credit.ledger);
  if (!payer || !ledger || ledger->index != payer->ledger)
    return base::error_of(Code::account_missing,
                          "the payer of payment " + base::quoted(credit.id.text()));
  const auto transit = open_transit(writer_, tables_, payer->ledger);
  if (!transit) return transit.error();
  const CrossingNote about{
      {{credit.payee}, target.group}, credit.attempt, credit.content, credit.payer_debit};
  if (auto admitted = admit_long_ids(writer_, tables_, {"reconciliation"}); !admitted)
    return admitted;
  PaymentIds::Key key;
  ids_.make_key({credit.id}, key);
  // Progress: another round follows a commit on the table of slots, or on the id's bucket.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    if (auto begun = begin_attempt(target); !begun) return begun;
    const auto known =
        ids_.find_in_slot(key, {slot_in_content(credit.content), slots_.head().placed});
    if (is_unreadable(known)) return spill_unreadable();
    if (known && known->code == 0 && known->content == credit.content) return {};
    if (auto served = slots_.admit_account(payer->index); !served) return served;
    if (auto added = add_available(payer->index, -credit.amount); !added) return added;
    if (auto added = add_available(transit->index, credit.amount); !added) return added;
    describe_payment(set_, commit::Kind::payment, payment_of(credit, *payer, *transit),
                     {.crossing = &about});
    const auto done = try_answer(
        {credit.id}, {.time_ms = static_cast<int64_t>(set_.time_ms()), .content = credit.content});
    if (!done) return done.error();
    if (*done) return {};
  }
}

}  // namespace casbook::book
