#include "book/pay/crossings.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/hash.h"
#include "book/pay/pay.h"
#include "book/pay/transit.h"

namespace casbook::book {

namespace {

constexpr uint32_t kPartWords = 8, kPartsMax = 5;
enum OrderWord : uint32_t { kOrderInfo = 0, kOrderPayee = 1, kOrderUserData = 6 };
static_assert(kReferenceBytesMax + kUserNameBytesMax <= 8 * kPartWords * (kPartsMax - 1));

uint32_t count_parts(size_t text_bytes) {
  return 1 + (text_bytes + 8 * kPartWords - 1) / (8 * kPartWords);
}

HoldKey key_of_order(const PaymentId& id, uint32_t part) {
  const HoldKey hold = HoldKey::of_hold(id);
  return {{base::hash_bytes(&hold, sizeof hold, 0),
           (base::hash_bytes(&hold, sizeof hold, 1) << 2) + part},
          kOrderState};
}

// Takes a cell for a key that is no hold's, and writes `words` from its word 1 on.
Result<void> add_keyed(Holds& holds, commit::WriteSet& set, const HoldKey& key,
                       const HoldCell& home, std::span<const uint64_t> words) {
  const auto cell =
      holds.take_cell(set, key, home, key.kind == kOrderState ? Room::of_crossings : Room::all);
  if (!cell) return cell.error();
  holds.put(set, *cell, kHoldInfo, key.kind);
  for (uint32_t i = 0; i < 2; ++i) holds.put(set, *cell, kHoldKey + i, key.words[i]);
  for (uint32_t i = 0; i < words.size(); ++i)
    if (words[i] != 0) holds.put(set, *cell, 1 + i, words[i]);
  return {};
}

Payment payment_of(const Credit& credit, Account from, Account to) {
  Payment payment({credit.id});
  payment.debit(from, credit.amount).credit(to, credit.amount).code(credit.code);
  payment.user_data(credit.user_data[0], credit.user_data[1]).reference(credit.reference);
  payment.user(credit.user);
  return payment;
}

}  // namespace

Result<void> add_order(Holds& holds, commit::WriteSet& set, const Payment& hold,
                       const AccountId& payee) {
  uint64_t words[kPartsMax * kPartWords] = {};
  char* const text = reinterpret_cast<char*>(words + kPartWords);
  const size_t reference_bytes = hold.reference().copy(text, kReferenceBytesMax);
  const size_t user_bytes = hold.user().copy(text + reference_bytes, kUserNameBytesMax);
  words[kOrderInfo] = static_cast<uint64_t>(payee.value.kind()) | payee.value.size() << 8 |
                      reference_bytes << 16 | user_bytes << 24;
  std::ranges::copy(payee.value.words(), words + kOrderPayee);
  std::ranges::copy(hold.user_data(), words + kOrderUserData);
  for (uint32_t part = 0; part < count_parts(reference_bytes + user_bytes); ++part) {
    const HoldKey key = key_of_order(hold.id(), part);
    const HoldCell home = holds.table().read(holds.table().probe(key, 0));
    const std::span content(words + part * kPartWords, kPartWords);
    if (auto added = add_keyed(holds, set, key, home, content); !added) return added;
  }
  return {};
}

// Nothing: the crossing has ended, or has gone on, since its hold was read.
std::optional<Crossings::Order> Crossings::read_order(const HoldCell& hold) const {
  Order order;
  uint64_t words[kPartsMax * kPartWords] = {};
  const char* const text = reinterpret_cast<const char*>(words + kPartWords);
  const auto reference_bytes = [&] {
    return std::min<size_t>(words[kOrderInfo] >> 16 & 0xff, kReferenceBytesMax);
  };
  const auto user_bytes = [&] {
    return std::min<size_t>(words[kOrderInfo] >> 24 & 0xff, kUserNameBytesMax);
  };
  for (uint32_t part = 0; part < count_parts(reference_bytes() + user_bytes()); ++part) {
    const HoldCell cell = holds_.table().find(key_of_order(hold.id(), part));
    if (cell.index == 0) return std::nullopt;
    std::copy_n(cell.image.value + 1, kPartWords, words + part * kPartWords);
    order.cells.push_back(cell);
  }
  const uint64_t attempt = hold.image.word_version[kHoldInfo];
  const auto payer = accounts_.info({hold.account(), 0});
  if (!payer || holds_.table().read(hold.index).image.word_version[kHoldInfo] != attempt)
    return std::nullopt;
  std::array<uint64_t, 5> payee;
  std::copy_n(words + kOrderPayee, payee.size(), payee.begin());
  order.credit = {
      .attempt = attempt,
      .id = holds_.table().id_of(hold).value,
      .payee = ExternalId::of_words(static_cast<ExternalId::Kind>(words[kOrderInfo]),
                                    static_cast<uint8_t>(words[kOrderInfo] >> 8), payee),
      .ledger = payer->ledger,
      .scale = payer->scale,
      .amount = hold.amount(),
      .code = hold.code(),
      .user_data = {words[kOrderUserData], words[kOrderUserData + 1]},
      .reference = {text, reference_bytes()},
      .user = {text + reference_bytes(), user_bytes()}};
  return order;
}

std::optional<Credit> Crossings::read_credit(uint32_t cell, uint32_t group) const {
  const HoldCell hold = holds_.table().read(cell);
  if (!hold.is_open() || hold.payee_group() != group) return std::nullopt;
  auto order = read_order(hold);
  return order ? std::optional(std::move(order->credit)) : std::nullopt;
}

Result<void> Crossings::begin_attempt(const PeerIdentity& identity) {
  set_.clear();
  slots_.begin();
  slots_.add_to(set_);
  return SlotTable(store_).check_current(identity);
}

Result<void> Crossings::finish(const PeerIdentity& target, const Credit& credit,
                               const Decision& decision) {
  // Progress: another round follows a commit on the account's holds, or on the id's bucket.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    const HoldCell hold = holds_.table().find(HoldKey::of_hold({credit.id}));
    if (hold.index == 0 || hold.image.word_version[kHoldInfo] != credit.attempt) return {};
    if (auto begun = begin_attempt(target); !begun) return begun;
    const auto done = try_finish(hold, decision);
    if (!done) return done.error();
    if (*done) return {};
  }
}

// No slot is checked: one does not move while it has a crossing.
Result<bool> Crossings::try_finish(const HoldCell& hold, const Decision& decision) {
  if (decision.code == Code::slot_moved) {
    if (decision.group == 0 || decision.group > kGroupsMax) return Code::damaged;
    const uint64_t info = hold.image.value[kHoldInfo] & ~(uint64_t{0xff} << 24);
    holds_.put(set_, hold, kHoldInfo, info | decision.group << 24);
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    return try_commit(writer_, set_);
  }
  const auto order = read_order(hold);
  if (!order) {
    const bool has_changed = holds_.table().read(hold.index).image.version != hold.image.version;
    return has_changed ? Result<bool>(false) : Code::damaged;
  }
  if (decision.code == Code{}) {
    if (auto added = add_capture(hold, order->credit); !added) return added.error();
  } else {
    if (!can_take(store_, tables_, {hold.account(), 0}, hold.amount()))
      return Code::amount_overflow;
    holds_.add_return(set_, hold, HoldState::voided, order->credit.user);
  }
  holds_.put(set_, hold, kHoldInfo, kSpentState);
  for (const HoldCell& part : order->cells) holds_.put(set_, part, kHoldInfo, kSpentState);
  PaymentIds::Key key;
  ids_.make_key(hold.id(), key);
  const IdAnswer answer{.code = static_cast<uint8_t>(decision.code),
                        .time_ms = static_cast<int64_t>(set_.time_ms()),
                        .content = hold.image.value[kHoldContent]};
  const auto planned =
      ids_.put(writer_.executor(), key, SlotTable(store_).head().placed, answer, set_);
  if (planned == IdPlan::Kind::window_full) return window_full(writer_, tables_);
  return planned == IdPlan::Kind::fresh ? try_commit(writer_, set_) : false;
}

Result<void> Crossings::add_capture(const HoldCell& hold, const Credit& credit) {
  const Account payer = holds_.table().describe(hold, 0).account;
  const auto transit = open_transit(writer_, tables_, payer.ledger);
  if (!transit) return transit.error();
  if (!can_take(store_, tables_, *transit, credit.amount)) return Code::amount_overflow;
  // What is available stays, and is written: a statement reads it from the record.
  set_.add(tables_.account(payer.index), kAvailable, 0, INT64_MIN, INT64_MAX);
  set_.add(tables_.account(payer.index), kHeld, -credit.amount, 0, INT64_MAX);
  add_to_transit(set_, tables_, *transit, credit.amount);
  const PaymentTerms terms{PaymentKind::capture, {credit.id}};
  describe_payment(set_, commit::Kind::payment, payment_of(credit, payer, *transit), {terms});
  holds_.add_end(set_, hold, HoldState::captured, static_cast<int64_t>(set_.time_ms()));
  return {};
}

Result<Decision> Crossings::decide(const PeerIdentity& identity, Credit credit) {
  const Result<bool> names_user = credit.user.empty() ? false : admit_users(writer_, tables_);
  if (!names_user) return names_user.error();
  if (!*names_user) credit.user.clear();
  const uint32_t source = identity.group;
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
    auto decision = judge_credit(credit);
    if (!decision) return decision;
    if (auto added = add_decision(source, credit, *decision, home); !added) return added.error();
    set_.guard(table.unit(source), settled.version);
    const auto done = try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done) return decision;
  }
}

// Plans the credit, or what makes its refusal true at the commit.
Result<Decision> Crossings::judge_credit(const Credit& credit) {
  set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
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
  balances_.clear();
  PlannedPayment planned(payment, kPlainTerms);
  const Code code = balances_.judge({&planned, 1}).code;
  const auto owed = commit::peek_word(store_, tables_.account(transit->index), kAvailable).value;
  if (code == Code::amount_overflow ||
      WideAmount{static_cast<Amount>(owed)} - credit.amount < kTransitMin)
    return Decision{Code::ceiling_exceeded};
  if (code == Code{}) {
    balances_.add_changes(set_);
  } else {
    balances_.add_refusal(set_, code);
  }
  PaymentContent content;
  content.take(payment);
  set_.describe(code == Code{} ? commit::Kind::payment : commit::Kind::refusal,
                base::wall_clock_ms());
  note_payment(set_, payment, content, static_cast<uint8_t>(code));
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
