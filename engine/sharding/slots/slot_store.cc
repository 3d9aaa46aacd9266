#include "slots/slot_store.h"

#include <thread>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/accounts/shown_payments.h"
#include "book/ids/id_entry.h"
#include "book/ids/table_fill.h"
#include "book/pay/pay.h"
#include "book/pay/refunded_sums.h"
#include "book/spill/spill_state.h"
#include "crossing/transit.h"
#include "slots/slot_weights.h"

namespace casbook::sharding {

namespace {

PaymentId slot_move_id() { return *PaymentId::parse(book::kSlotMoveId); }

std::chrono::milliseconds ttl_of(const MovedHold& moved) {
  return std::chrono::milliseconds(std::max<int64_t>(moved.remaining_ms, -1));
}

// A record cannot store a TTL of less than 1 ms.
std::chrono::milliseconds noted_ttl_of(const MovedHold& moved) {
  return std::max(ttl_of(moved), std::chrono::milliseconds(1));
}

HoldEffect effect_of(Account account, const MovedHold& moved, Amount held_before) {
  return {account, moved.amount - held_before, moved.amount + moved.captured_in_parts,
          moved.captured_in_parts};
}

}  // namespace

Result<void> SlotStore::converge(uint32_t slot, const std::function<Result<Planned>()>& plan) {
  // A slot may bring more ids than the tables have room for, so the daemon gets time to spill.
  constexpr std::chrono::milliseconds kSpillPause{5};
  uint32_t pauses_left = 400;
  // Progress: another round follows a commit, this one's or another's on the same cells.
  for (;;) {
    ids_.keep_age(writer_, base::wall_clock_ms());
    set_.clear();
    set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
    slots_.begin();
    const book::SlotState state = book::SlotTable(store_).state(slot);
    const bool may_write = move_.phase == book::MovePhase::none
                               ? slots_.head().awaits_ids
                               : state.is_moving && state.group != slots_.head().group;
    if (slots_.head().move != move_ || !may_write)
      return base::error_of(Code::undone, "the slot move has already ended");
    const auto planned = plan();
    if (!planned && planned.error().code == Code::backpressure && pauses_left-- > 0) {
      std::this_thread::sleep_for(kSpillPause);
      continue;
    }
    if (!planned) return planned.error();
    if (*planned == Planned::nothing) return {};
    if (set_.entries().empty()) continue;
    slots_.add_to(set_);
    const auto done = book::try_commit(writer_, set_);
    if (!done) return done.error();
    if (*done && *planned == Planned::last) return {};
  }
}

Result<void> SlotStore::write(const SlotContents& contents) {
  if (!contents.ids.empty() && !book::can_spill(store_) &&
      book::estimate_id_share(store_) > kMovedIdsShareMax)
    return base::error_of(Code::payment_window_full,
                          "the target group has no room for the payment IDs of the slots");
  for (const MovedAccount& account : contents.accounts)
    if (auto done = write_account(account); !done) return done;
  for (const MovedHold& hold : contents.holds)
    if (auto done = converge(slot_of(AccountId{hold.account}), [&] { return plan_hold(hold); });
        !done)
      return done;
  for (const MovedId& id : contents.ids)
    if (auto done = converge(book::slot_in_content(id.answer.content), [&] { return plan_id(id); });
        !done)
      return done;
  for (const MovedSums& sums : contents.refunds)
    if (auto done = converge(sums.slot, [&] { return plan_refunds(sums); }); !done) return done;
  return {};
}

Result<void> SlotStore::add_left_ids(std::span<const MovedId> ids) {
  for (const MovedId& id : ids) {
    const uint32_t slot = book::slot_in_content(id.answer.content);
    auto added = converge(slot, [&]() -> Result<Planned> {
      book::PaymentIds::Key key{.form = id.form};
      ids_.hash_form(key);
      const auto known = ids_.find(key, slots_.scope_of(slot));
      if (book::is_unreadable(known)) return book::spill_unreadable();
      const bool is_refused = known && known->code != 0 && known->code != book::kCrossing;
      const bool is_news = !known || (is_refused && id.answer.code == 0);
      return is_news ? plan_id(id) : Planned::nothing;
    });
    if (!added) return added;
  }
  return {};
}

Result<void> SlotStore::write_account(const MovedAccount& moved) {
  const AccountId id{moved.id};
  return converge(slot_of(id), [&]() -> Result<Planned> {
    const auto ledger =
        accounts_.open_ledger(writer_, moved.ledger, moved.scale, base::wall_clock_ms());
    if (!ledger) return ledger.error();
    auto account = accounts_.find(id);
    if (!account) {
      AccountOptions options{.ledger = moved.ledger, .limits = kNoLimits, .code = moved.code};
      options.user_data = moved.user_data;
      if (moved.traits & book::kHasMin) options.limits.min_available = moved.min_available;
      if (moved.traits & book::kHasMax) options.limits.max_available = moved.max_available;
      account = accounts_.open(writer_, id, options, moved.opened_ms,
                               book::traits_of_name(book::name_of(id)));
    }
    if (!account) return account.error();
    if (account->ledger != ledger->index)
      return base::error_of(
          Code::account_exists,
          "the target group has an account of the same ID that is not in ledger " +
              base::quoted(moved.ledger));
    if (plan_terms(*account, moved) != Planned::nothing) return Planned::more;
    return plan_money(*account, book::WideAmount{moved.available} + moved.held);
  });
}

SlotStore::Planned SlotStore::plan_terms(Account account, const MovedAccount& moved) {
  const book::Unit unit = tables_.account(account.index),
                   profile_unit = tables_.profile(account.index);
  const auto hot = commit::read_cell<3>(store_, writer_.executor(), unit);
  const auto profile =
      commit::read_cell<book::kMaxAvailable + 1>(store_, writer_.executor(), profile_unit);
  const auto put = [&](uint32_t word, uint64_t value) {
    if (profile.value[word] != value)
      set_.set(profile_unit, word, profile.version, value, profile.value[word]);
  };
  put(book::kIdInfo, (profile.value[book::kIdInfo] & UINT32_MAX) | uint64_t{moved.code} << 32);
  put(book::kMinAvailable, static_cast<uint64_t>(moved.min_available));
  put(book::kMaxAvailable, static_cast<uint64_t>(moved.max_available));
  const uint64_t own = book::kClusterTraits | book::kLedgerMask | book::kOpened;
  const uint64_t traits = (hot.value[book::kTraits] & own) | (moved.traits & ~own);
  // A returning account may have been changed elsewhere, so older conditional changes must fail.
  const bool is_of_earlier_ownership =
      commit::read_word(store_, writer_.executor(), unit, book::kTraits).version <
      book::SlotTable(store_).changed_at(slot_of(AccountId{moved.id})).value;
  if (set_.entries().empty() && traits == hot.value[book::kTraits] && !is_of_earlier_ownership)
    return Planned::nothing;
  set_.set(unit, book::kTraits, hot.version, traits, hot.value[book::kTraits]);
  set_.describe(commit::Kind::change_account, base::wall_clock_ms());
  return Planned::last;
}

// Plans a payment that brings the sum of available and held to `total`.
Result<SlotStore::Planned> SlotStore::plan_money(Account account, book::WideAmount total) {
  const book::Unit unit = tables_.account(account.index);
  const auto hot = commit::read_cell<2>(store_, writer_.executor(), unit);
  const auto before = static_cast<Amount>(hot.value[book::kAvailable]);
  const book::WideAmount after = total - static_cast<Amount>(hot.value[book::kHeld]);
  if (after == before) return Planned::nothing;
  const auto transit = open_transit(writer_, tables_, account.ledger);
  if (!transit) return transit.error();
  const auto gain =
      static_cast<Amount>(std::clamp<book::WideAmount>(after - before, -INT64_MAX, INT64_MAX));
  if (after < INT64_MIN || after > INT64_MAX || !can_take(store_, tables_, *transit, -gain))
    return Code::amount_overflow;
  set_.set(unit, book::kAvailable, hot.version, static_cast<uint64_t>(before + gain),
           hot.value[book::kAvailable]);
  add_to_transit(set_, tables_, *transit, -gain);
  Payment payment(slot_move_id());
  payment.debit(gain > 0 ? *transit : account, std::abs(gain));
  payment.credit(gain > 0 ? account : *transit, std::abs(gain));
  describe_payment(set_, commit::Kind::payment, payment);
  return Planned::more;
}

Result<SlotStore::Planned> SlotStore::plan_hold(const MovedHold& moved) {
  const auto account = accounts_.find({moved.account});
  if (!account) return account.error();
  if (moved.amount < (moved.captured_in_parts == 0 ? 0 : 1) || moved.captured_in_parts < 0 ||
      moved.captured_in_parts > INT64_MAX - moved.amount)
    return base::bad_argument("amount: expected 1 to 2^63-1");
  const book::HoldKey key = book::HoldKey::of_hold({moved.id});
  const bool is_open = moved.state == HoldState::open;
  book::HoldCell home;
  const uint32_t slot = slot_of(AccountId{moved.account});
  Result<book::HoldCell> cell = holds_.table().find(key, home, holds_.table().in_slot(slot));
  if (cell->index != 0 && cell->is_open()) {
    const bool is_same =
        cell->image.value[book::kHoldContent] == moved.content &&
        cell->image.value[book::kHoldPlacedMs] == static_cast<uint64_t>(moved.placed_ms);
    return is_open && is_same ? plan_changed_hold(*account, *cell, moved) : plan_return(*cell);
  }
  if (cell->index == 0) cell = holds_.take_cell(set_, key, home);
  if (!cell) return cell.error();
  const auto put = [&](uint32_t word, auto value) {
    holds_.put(set_, *cell, word, static_cast<uint64_t>(value));
  };
  put(book::kHoldInfo, book::hold_info(moved.state, moved.id, account->index));
  put(book::kHoldAmount, moved.amount), put(book::kHoldCaptured, moved.captured);
  put(book::kHoldContent, moved.content), put(book::kHoldCode, moved.code);
  put(book::kHoldPlacedMs, moved.placed_ms), put(book::kHoldEndedMs, moved.ended_ms);
  for (uint32_t i = 0; i < moved.id.words().size(); ++i)
    put(book::kHoldKey + i, moved.id.words()[i]);
  if (auto added = holds_.add_id_text(set_, {moved.id}); !added) return added.error();
  return is_open ? plan_open_hold(*account, *cell, moved) : Planned::last;
}

Result<void> SlotStore::plan_held(Account account, Amount change) {
  const book::Unit unit = tables_.account(account.index);
  const auto hot = commit::read_cell<2>(store_, writer_.executor(), unit);
  Amount available = 0, held = 0;
  if (__builtin_sub_overflow(static_cast<Amount>(hot.value[book::kAvailable]), change,
                             &available) ||
      __builtin_add_overflow(static_cast<Amount>(hot.value[book::kHeld]), change, &held))
    return Code::amount_overflow;
  set_.set(unit, book::kAvailable, hot.version, static_cast<uint64_t>(available),
           hot.value[book::kAvailable]);
  set_.set(unit, book::kHeld, hot.version, static_cast<uint64_t>(held), hot.value[book::kHeld]);
  return {};
}

Result<SlotStore::Planned> SlotStore::plan_open_hold(Account account, const book::HoldCell& cell,
                                                     const MovedHold& moved) {
  if (auto planned = plan_held(account, moved.amount); !planned) return planned.error();
  Payment payment({moved.id});
  payment.debit(account, moved.amount).code(moved.code);
  holds_.add_open(set_, cell,
                  {payment, ttl_of(moved), moved.content, moved.placed_ms, 0, moved.user_tag,
                   moved.captured_in_parts});
  const PaymentTerms terms{.kind = PaymentKind::hold, .ttl = noted_ttl_of(moved)};
  describe_payment(set_, commit::Kind::hold, payment, {terms, effect_of(account, moved, 0)});
  return Planned::last;
}

// The hold was copied before, and its group may have changed it or captured a part since.
Result<SlotStore::Planned> SlotStore::plan_changed_hold(Account account, const book::HoldCell& cell,
                                                        const MovedHold& moved) {
  // Each copy of an unchanged hold has a slightly different expiry, because of its time in transit.
  constexpr int64_t kDueToleranceMs = 1000;
  const HoldEffect effect = effect_of(account, moved, cell.held());
  const auto due_ms = static_cast<int64_t>(holds_.due_after(ttl_of(moved)));
  const bool keeps_due =
      (moved.remaining_ms <= 0 && holds_.is_due(cell)) ||
      std::abs(due_ms - static_cast<int64_t>(cell.image.value[book::kHoldDue])) <= kDueToleranceMs;
  const bool keeps_amounts = effect.amount == cell.amount() && effect.captured == cell.captured();
  if (keeps_amounts && keeps_due) return Planned::nothing;
  book::HoldCell after = cell;
  after.image.value[book::kHoldAmount] = static_cast<uint64_t>(effect.amount);
  after.image.value[book::kHoldCaptured] = static_cast<uint64_t>(effect.captured);
  holds_.add_update(set_, cell, after, ttl_of(moved));
  if (keeps_amounts) return Planned::last;
  if (auto planned = plan_held(account, effect.held_change); !planned) return planned.error();
  Payment payment(slot_move_id());
  payment.add(book::posting_of(effect));
  const PaymentTerms terms{PaymentKind::hold_change, {moved.id}, noted_ttl_of(moved)};
  describe_payment(set_, commit::Kind::hold_change, payment, {terms, effect, effect.amount});
  return Planned::last;
}

Result<SlotStore::Planned> SlotStore::plan_return(const book::HoldCell& hold) {
  if (!can_take(store_, tables_, {hold.account(), 0}, hold.held())) return Code::amount_overflow;
  holds_.add_return(set_, hold, HoldState::moved);
  holds_.put(set_, hold, book::kHoldInfo, book::kSpentState);  // The hold may come back.
  return Planned::more;
}

Result<SlotStore::Planned> SlotStore::plan_id(const MovedId& moved) {
  book::PaymentIds::Key key{.form = moved.form};
  ids_.hash_form(key);
  const auto planned = ids_.put(writer_.executor(), key, slots_.head().placed, moved.answer, set_);
  if (planned == book::IdPlan::Kind::window_full) return book::window_full(writer_, tables_);
  return Planned::last;
}

Result<SlotStore::Planned> SlotStore::plan_refunds(const MovedSums& moved) {
  auto cell =
      book::read_sums(holds_.table(), {{book::kMovedRefundsKey + moved.slot, moved.hash}, 0});
  if (!cell) return cell.error();
  if (std::exchange(cell->sums, moved.sums) == moved.sums) return Planned::nothing;
  if (auto written = book::write_sums(holds_, set_, *cell); !written) return written.error();
  return Planned::last;
}

// GONE stays as it is. If the slots come again, they bring these IDs or a date floor.
SlotStore::Planned SlotStore::plan_discarding_ids(uint64_t bucket, const SlotSet& slots) {
  const commit::IdBucket& shape = tables_.id_bucket();
  commit::CellImage image;
  commit::read_cell(store_, writer_.executor(), tables_.payments(bucket), shape.words, image);
  uint64_t prints = image.value[book::kSummary];
  book::visit_ids(image, shape, [&](uint32_t entry) {
    const book::IdAnswer answer = book::answer_of(image, entry);
    if (answer.position <= slots_.head().placed || !slots[book::slot_in_content(answer.content)])
      return;
    prints = shape.with_print(prints, entry, 0);
  });
  if (prints == image.value[book::kSummary]) return Planned::nothing;
  set_.set(tables_.payments(bucket), book::kSummary, image.version, prints,
           image.value[book::kSummary]);
  return Planned::last;
}

bool SlotStore::is_copied_cell(const book::HoldCell& cell, const SlotSet& slots) const {
  if (const auto slot = cell.slot_of_refunds()) return slots[*slot];
  if (!cell.is_hold() || cell.is_open() || cell.account() >= tables_.account_count()) return false;
  return slots[book::slot_in_traits(
      commit::peek_word(store_, tables_.account(cell.account()), book::kTraits).value)];
}

Result<void> SlotStore::discard_copy(const SlotSet& slots) {
  CASBOOK_ASSERT(slots.any());
  uint32_t slot = 0;
  while (!slots[slot]) ++slot;
  // The copy was written after the move had begun here.
  const uint64_t begun =
      commit::peek_word(store_, book::SlotTable(store_).unit(move_.peer), book::kLastAttempt)
          .version;
  // Relaxed: a commit that was answered has left its version or its lock, which is greater.
  const auto is_written = [&](book::Unit unit) {
    return store_.cell(unit).state.load_relaxed() > begun;
  };
  for (uint64_t bucket = 0; bucket < tables_.payment_buckets(); ++bucket) {
    if (!is_written(tables_.payments(bucket))) continue;
    auto done =
        converge(slot, [&]() -> Result<Planned> { return plan_discarding_ids(bucket, slots); });
    if (!done) return done;
  }
  for (uint32_t index = 1; index < holds_.table().count(); ++index) {
    if (!is_written(tables_.hold(index))) continue;
    auto done = converge(slot, [&]() -> Result<Planned> {
      const book::HoldCell cell = holds_.table().read(index);
      if (!is_copied_cell(cell, slots)) return Planned::nothing;
      holds_.put(set_, cell, book::kHoldInfo, book::kSpentState);
      return Planned::last;
    });
    if (!done) return done;
  }
  return {};
}

Result<void> SlotStore::empty(const SlotSet& slots) {
  const uint64_t count = accounts_.accounts_opened();
  for (uint32_t index = 0; index < count; ++index) {
    const uint64_t traits = commit::peek_word(store_, tables_.account(index), book::kTraits).value;
    if ((traits & (book::kNamed | book::kTransit)) != book::kNamed ||
        !slots[book::slot_in_traits(traits)])
      continue;
    auto emptied = converge(book::slot_in_traits(traits), [&]() -> Result<Planned> {
      book::HoldCell oldest{};
      const auto take = [&oldest](const book::HoldCell& hold) { return oldest = hold, false; };
      if (!holds_.table().visit_open(index, take)) return Code::damaged;
      if (oldest.index != 0) return plan_return(oldest);
      return plan_money({index, static_cast<uint32_t>(traits & book::kLedgerMask)}, 0);
    });
    if (!emptied) return emptied;
  }
  return {};
}

// Each write expects only the traits and not the cell's version, so payments do not conflict.
Result<void> name_accounts(log::LogWriter& writer, const book::Tables& tables) {
  constexpr uint32_t kTogether = 32;
  const book::Accounts accounts(writer.store(), tables);
  const uint64_t count = accounts.accounts_opened();
  commit::WriteSet set;
  for (uint64_t first = 0; first < count;) {
    set.clear();
    set.describe(commit::Kind::place_slots, base::wall_clock_ms());
    for (uint64_t index = first; index < std::min(first + kTogether, count); ++index) {
      const uint64_t traits =
          commit::peek_word(writer.store(), tables.account(index), book::kTraits).value;
      if (traits & book::kNamed) continue;
      const auto name =
          static_cast<int64_t>(book::traits_of_name(book::name_of({accounts.id_at(index)})));
      const int64_t named = name + static_cast<int64_t>(traits);
      set.add(tables.account(index), book::kTraits, name, named, named);
    }
    const auto done = set.entries().empty() ? true : book::try_commit(writer, set);
    if (!done) return done.error();
    if (*done) first += kTogether;
  }
  return {};
}

}  // namespace casbook::sharding
