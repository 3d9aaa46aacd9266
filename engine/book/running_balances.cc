#include "book/running_balances.h"

#include "commit/read.h"

namespace casbook::book {

namespace {

bool fits(WideAmount amount) { return amount >= INT64_MIN && amount <= INT64_MAX; }

bool is_first_of_account(const Payment& payment, uint32_t posting) {
  const auto postings = postings_of(payment);
  return std::none_of(postings.begin(), postings.begin() + posting, [&](const Posting& other) {
    return other.account.index == postings[posting].account.index;
  });
}

}  // namespace

RunningBalances::Leg& RunningBalances::leg_of(uint32_t account) {
  for (Leg& leg : std::span(legs_, count_))
    if (leg.account == account) return leg;
  const Leg before = legs_[count_];
  const bool is_known = count_ < known_ && before.account == account;
  Leg& leg = legs_[count_++] = {.account = account, .least = INT64_MIN, .most = INT64_MAX};
  known_ = std::max(known_, count_);
  if (account < tables_.account_count()) read(leg);
  leg.is_busy = (is_known && (before.is_busy || before.version != leg.version)) ||
                base::tuning.begin_slow != 0;
  return leg;
}

// A change of the limits writes the traits too, so their version vouches for the profile.
void RunningBalances::read(Leg& leg) const {
  const commit::Store& store = writer_.store();
  const auto hot = commit::read_cell<3>(store, writer_.executor(), tables_.account(leg.account));
  leg.version = hot.version;
  leg.traits = hot.value[kTraits], leg.traits_version = hot.word_version[kTraits];
  leg.available = static_cast<Amount>(hot.value[kAvailable]);
  leg.held = static_cast<Amount>(hot.value[kHeld]);
  const auto limit = [&](uint32_t word) {
    return static_cast<Amount>(
        commit::read_word(store, writer_.executor(), tables_.profile(leg.account), word).value);
  };
  leg.min = leg.traits & kMinIsZero ? 0 : leg.traits & kHasMin ? limit(kMinAvailable) : INT64_MIN;
  leg.max = leg.traits & kHasMax ? limit(kMaxAvailable) : INT64_MAX;
}

WideAmount RunningBalances::step_of(const Payment& payment, uint32_t account) const {
  return net_of(postings_of(payment), account) + (account == hold_.account ? hold_.released : 0);
}

Code RunningBalances::move(Leg& leg, const Payment& payment) const {
  if (!(leg.traits & kOpened)) return Code::account_missing;
  for (const Posting& posting : postings_of(payment))
    if (posting.account.index == leg.account &&
        posting.account.ledger != (leg.traits & kLedgerMask))
      return Code::ledger_mismatch;
  if (leg.traits & kClosed) return Code::account_closed;
  // What a capture takes was judged when it was held, and the rest is the account's own.
  const bool is_of_hold = leg.account == hold_.account;
  const bool is_bound = !(is_of_hold && hold_.released != 0);
  if (is_bound && is_frozen_for(payment, leg.account, leg.traits)) return Code::account_frozen;
  const WideAmount step = step_of(payment, leg.account);
  leg.moved += step;
  const WideAmount after = leg.available + leg.moved;
  if (!fits(step) || !fits(-step) || !fits(leg.moved) || !fits(after) ||
      (is_of_hold && !fits(WideAmount{leg.held} + hold_.held)))
    return Code::amount_overflow;
  const Amount min = is_bound && step < 0 ? leg.min : INT64_MIN;
  const Amount max = is_bound && step > 0 ? leg.max : INT64_MAX;
  if (after < min) return Code::insufficient_available;
  if (after > max) return Code::ceiling_exceeded;
  if (base::mutated(base::Mutant::list_bounds_of_last)) leg.least = INT64_MIN;
  leg.least = std::max(leg.least, min - leg.moved);
  leg.most = std::min(leg.most, max - leg.moved);
  return {};
}

RunningBalances::Verdict RunningBalances::judge(std::span<const Payment> payments,
                                                const HeldChange& hold) {
  hold_ = hold, count_ = 0;
  Verdict first;
  for (uint32_t p = 0; p < payments.size() && first.code == Code{}; ++p) {
    for (uint32_t i = 0; i < payments[p].posting_count(); ++i) {
      if (!is_first_of_account(payments[p], i)) continue;
      Leg& leg = leg_of(payments[p].postings()[i].account.index);
      const Code code = move(leg, payments[p]);
      if (code == Code{} || (first.code != Code{} && first.code <= code)) continue;
      first = {code, p, i};
      refused_ = &leg;
    }
  }
  return first;
}

void RunningBalances::add_changes(commit::WriteSet& set) const {
  uint32_t left = entries();
  for (const Leg& leg : std::span(legs_, count_)) {
    const Unit unit = tables_.account(leg.account);
    const Amount held = leg.account == hold_.account ? hold_.held - hold_.released : 0;
    const auto put = [&](uint32_t word, Amount before, WideAmount change) {
      set.set(unit, word, leg.version, static_cast<uint64_t>(before + change),
              static_cast<uint64_t>(before));
    };
    if (leg.is_busy && set.has_room(left + 1, 0)) {
      set.add(unit, kAvailable, static_cast<Amount>(leg.moved),
              static_cast<Amount>(leg.least + leg.moved),
              static_cast<Amount>(leg.most + leg.moved));
      if (held != 0) set.add(unit, kHeld, held, 0, INT64_MAX);
      set.check(unit, kTraits, leg.traits_version);
    } else {
      put(kAvailable, leg.available, leg.moved);
      if (held != 0) put(kHeld, leg.held, held);
    }
    --left;
  }
}

void RunningBalances::add_refusal(commit::WriteSet& set, Code code) const {
  const Unit unit = tables_.account(refused_->account);
  const auto moved = static_cast<Amount>(refused_->moved);
  if (code == Code::insufficient_available)
    set.deny(unit, kAvailable, moved, refused_->min, INT64_MAX);
  if (code == Code::ceiling_exceeded) set.deny(unit, kAvailable, moved, INT64_MIN, refused_->max);
  set.check(unit, kTraits, refused_->traits_version);
}

void RunningBalances::fill(std::span<const Payment> payments, const commit::WriteSet& set,
                           const commit::CommitResult& result, std::span<Receipt> receipts) {
  for (Leg& leg : std::span(legs_, count_)) {
    const commit::EntryValue& entry = set.entries_of(tables_.account(leg.account)).front();
    if (entry.mode() != commit::Mode::add) continue;
    const auto index = static_cast<uint32_t>(&entry - set.entries().data());
    leg.available = static_cast<Amount>(writer_.agreed_value(result, index));
  }
  for (size_t p = 0; p < payments.size(); ++p) {
    Receipt& receipt = receipts[p] = {.position = {result.position},
                                      .time_ms = static_cast<int64_t>(set.time_ms()),
                                      .balances_known = true,
                                      .balance_count = payments[p].posting_count()};
    for (uint32_t i = 0; i < receipt.balance_count; ++i) {
      Leg& leg = leg_of(payments[p].postings()[i].account.index);
      if (is_first_of_account(payments[p], i))
        leg.available += static_cast<Amount>(step_of(payments[p], leg.account));
      receipt.available[i] = leg.available;
    }
  }
}

}  // namespace casbook::book
