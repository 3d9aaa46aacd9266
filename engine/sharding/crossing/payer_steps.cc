// What Crossings does in the payer's group.
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/pay/pay.h"
#include "book/pay/refunded_sums.h"
#include "crossing/crossings.h"
#include "crossing/transit.h"

namespace casbook::sharding {

namespace {

uint64_t with_payee_group(uint64_t info, uint32_t group) {
  return (info & ~(uint64_t{0xff} << 24)) | group << 24;
}

PaymentTerms recorded_terms_of(const CrossingOrder& order) {
  return {.kind = order.kind, .related = order.related, .keeps_hold = order.keeps_hold};
}

}  // namespace

std::optional<Crossings::OpenCredit> Crossings::read_credit(uint32_t cell, uint32_t group) const {
  const book::HoldCell hold = holds_.table().read(cell);
  if (!hold.is_crossing() || hold.payee_group() != group) return std::nullopt;
  const auto stored = read_order(store_, tables_, holds_.table(), hold);
  if (!stored) return std::nullopt;
  const CrossingOrder& order = stored->order;
  const Payment& payment = order.payment;
  const uint32_t payer = order.find_payer();
  const auto ledger = accounts_.ledger_at(payment.postings()[order.remote].account.ledger);
  if (!ledger) return std::nullopt;
  OpenCredit open{
      .credit = {.attempt = hold.image.word_version[book::kHoldInfo],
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
                 .payer_debit = order.debit_of(payer),
                 .keeps_hold = order.keeps_hold,
                 .details = pack_details(hold, order)},
      .since_ms = hold.crossing_since_ms(),
      .cells = static_cast<uint32_t>(stored->cells.size() + order.list_debited().size())};
  if (order.kind == PaymentKind::refund) open.credit.refunded = order.related.value;
  if (order.kind == PaymentKind::capture) open.credit.hold = order.related.value;
  if (payment.posting_count() == 2 && order.remote == 1) return open;
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    const Posting& posting = payment.postings()[i];
    const ExternalId* const remote = order.find_remote_account(i);
    const auto in = accounts_.ledger_at(posting.account.ledger);
    if (!in) return std::nullopt;
    open.credit.lines.push_back({remote ? *remote : accounts_.id_at(posting.account.index),
                                 in->name, in->scale, posting.side, posting.amount,
                                 remote != nullptr});
  }
  return open;
}

std::vector<uint64_t> Crossings::pack_details(const book::HoldCell& hold,
                                              const CrossingOrder& order) const {
  if (order.kind != PaymentKind::capture) return order.details.pack(order.kind, false);
  const uint64_t* const words = hold.image.value;
  CreditDetails details{
      .hold = {book::first_posting_of(book::postings_of(order.payment), hold.account()),
               hold.amount(), words[book::kHoldContent], words[book::kHoldCode]}};
  if (words[book::kHoldDue] != book::kNeverDue)
    details.hold.expires_ms =
        base::wall_clock_ms() + (static_cast<int64_t>(words[book::kHoldDue]) - ids_.age().now_ms());
  return details.pack(order.kind, false);
}

// The note points into `order`.
book::CrossingNote Crossings::make_note(const book::HoldCell& hold, const CrossingOrder& order,
                                        const Decision& decision) const {
  const bool is_later = decision.later_attempt != 0;
  book::CrossingNote note{
      {order.payee, is_later ? decision.group : hold.payee_group()},
      is_later ? decision.later_attempt : hold.image.word_version[book::kHoldInfo],
      order.content,
      order.debit_of(order.find_payer())};
  note.details = pack_details(hold, order);
  for (uint32_t i = 0; i < order.payment.posting_count(); ++i)
    note.remote_accounts[i] = order.find_remote_account(i);
  return note;
}

Result<void> Crossings::finish(const book::PeerIdentity& target, const Credit& credit,
                               const Decision& decision) {
  const PaymentId id{credit.hold.value_or(credit.id)};
  // Progress: another round follows a commit on the account's holds, or on the id's bucket.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    const book::HoldCell hold = holds_.table().find_crossing(id);
    if (!hold.is_crossing() || hold.image.word_version[book::kHoldInfo] != credit.attempt)
      return {};
    if (auto begun = begin_attempt(target); !begun) return begun;
    const auto done = try_finish(hold, decision);
    if (!done) return done.error();
    if (*done) return {};
  }
}

// No slot is checked: none moves while a crossing has a posting to one of its accounts.
Result<bool> Crossings::try_finish(const book::HoldCell& hold, const Decision& decision) {
  CASBOOK_ASSERT(hold.is_crossing());
  if (decision.code == Code::slot_moved) {
    if (decision.group == 0 || decision.group > kGroupsMax) return Code::damaged;
    holds_.put(set_, hold, book::kHoldInfo,
               with_payee_group(hold.image.value[book::kHoldInfo], decision.group));
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    return book::try_commit(writer_, set_);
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
    const auto released = book::try_commit(writer_, set_);
    return released ? Result<bool>(false) : released;
  }
  auto postings = order.payment.postings();
  const auto transit = transits_.open(postings[order.remote].account.ledger);
  if (!transit) return transit.error();
  postings[order.remote].account = *transit;
  order.payment =
      book::with_postings(order.payment, {postings.data(), order.payment.posting_count()});
  const book::CrossingNote note = make_note(hold, order, decision);
  const auto added = is_paid ? add_payment(hold, order, *legs, note)
                             : add_refusal(hold, order, decision.code, note);
  if (!added) return added.error();
  for (const book::HoldCell& part : stored->cells)
    holds_.put(set_, part, book::kHoldInfo, book::kSpentState);
  return try_answer(order.payment.id(), {.code = static_cast<uint8_t>(decision.code),
                                         .time_ms = static_cast<int64_t>(set_.time_ms()),
                                         .content = order.content});
}

Result<bool> Crossings::try_answer(const PaymentId& id, const book::IdAnswer& answer) {
  book::PaymentIds::Key key;
  // An entry that is still in the table keeps its words.
  ids_.make_key(ids_.find_in_table(id) ? id : book::mark_recorded_id(id), key);
  const auto planned = ids_.put(writer_.executor(), key, slots_.head().placed, answer, set_);
  if (planned == book::IdPlan::Kind::window_full) return book::window_full(writer_, tables_);
  return planned == book::IdPlan::Kind::fresh ? book::try_commit(writer_, set_) : false;
}

// Returns the further holds of the payment that are still open.
Result<std::vector<book::HoldCell>> Crossings::find_legs(const book::HoldCell& hold,
                                                         const CrossingOrder& order) const {
  std::vector<book::HoldCell> legs;
  for (const uint32_t posting : order.list_debited()) {
    const uint32_t account = order.payment.postings()[posting].account.index;
    if (account >= tables_.account_count()) return Code::damaged;
    if (account == hold.account()) continue;
    const book::HoldCell leg =
        holds_.table().find(book::HoldKey::of_hold(order.id_of_leg(posting)));
    if (leg.is_open() && leg.payee_group() == book::kFurtherLeg &&
        leg.image.value[book::kHoldContent] == order.content)
      legs.push_back(leg);
  }
  return legs;
}

// The accounts were judged when the money was held, so no limit binds now. The record is a list if
// there are further legs, whose voids then precede the payment.
Result<void> Crossings::add_payment(const book::HoldCell& hold, const CrossingOrder& order,
                                    std::span<const book::HoldCell> legs,
                                    const book::CrossingNote& note) {
  const Payment& payment = order.payment;
  const auto postings = book::postings_of(payment);
  const int64_t date_ms = base::wall_clock_ms();
  const auto debited = static_cast<Amount>(-book::net_of(postings, hold.account()));
  const HoldEffect effect{{hold.account(), 0},
                          order.keeps_hold ? -debited : -hold.held(),
                          hold.amount(),
                          hold.captured() + debited};
  if (auto added = add_postings(payment, effect, legs); !added) return added;
  const bool is_list = !legs.empty();
  set_.describe(is_list ? commit::Kind::linked_payments : commit::Kind::payment, date_ms);
  if (is_list) set_.note(legs.size() + 1);
  const PaymentTerms void_terms{PaymentKind::hold_void};
  for (const book::HoldCell& leg : legs) {
    holds_.add_end(set_, leg, HoldState::voided, date_ms);
    holds_.put(set_, leg, book::kHoldInfo, book::kSpentState);
    const HoldEffect back = book::effect_of_return(leg);
    note_plainly(set_, Payment(leg.id()).add(book::posting_of(back)), {},
                 {void_terms, back, 0, true});
  }
  const PaymentTerms terms = recorded_terms_of(order);
  note_plainly(set_, payment, {},
               {.terms = terms,
                .hold = effect,
                .is_in_list = is_list,
                .crossing = &note,
                .original_lsn = order.details.original_lsn});
  if (hold.is_being_captured()) {
    add_captured_state(hold, effect, book::hold_state_after(order.kind, order.keeps_hold, effect));
    return {};
  }
  holds_.add_end(set_, hold, HoldState::captured, date_ms);
  holds_.put(set_, hold, book::kHoldInfo, book::kSpentState);
  return {};
}

// Gives a hold that was being captured back to its owner.
void Crossings::add_captured_state(const book::HoldCell& hold, const HoldEffect& effect,
                                   HoldState state) {
  CASBOOK_ASSERT(hold.is_being_captured());
  book::HoldCell after = hold;
  uint64_t& info = after.image.value[book::kHoldInfo];
  info = with_payee_group(book::with_state(info, state), 0);
  after.image.value[book::kHoldCaptured] = static_cast<uint64_t>(effect.captured);
  holds_.put(set_, hold, book::kHoldEndedMs, 0);
  holds_.add_update(set_, hold, after, std::nullopt);
  holds_.put(set_, hold, book::kHoldInfo, info);
}

Result<void> Crossings::add_refusal(const book::HoldCell& hold, const CrossingOrder& order,
                                    Code code, const book::CrossingNote& note) {
  if (!hold.is_being_captured()) {
    if (auto added = add_release(hold, order.payment.user()); !added) return added;
    return add_sums_cells(count_shares(order.payment, order.details.shares, false, -1));
  }
  set_.describe(commit::Kind::refusal, base::wall_clock_ms());
  add_captured_state(hold, {.captured = hold.captured()}, HoldState::open);
  const PaymentTerms terms = recorded_terms_of(order);
  note_plainly(set_, order.payment, code, {.terms = terms, .crossing = &note});
  return {};
}

Result<void> Crossings::add_release(const book::HoldCell& hold, std::string_view user) {
  if (!can_take(store_, tables_, {hold.account(), 0}, hold.held())) return Code::amount_overflow;
  holds_.add_return(set_, hold, HoldState::voided, user);
  holds_.put(set_, hold, book::kHoldInfo, book::kSpentState);
  return {};
}

}  // namespace casbook::sharding
