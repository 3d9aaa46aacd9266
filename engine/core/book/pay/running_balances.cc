#include "book/pay/running_balances.h"

#include "commit/read.h"

namespace casbook::book {

// A change of the limits also writes the traits, so their version protects the profile's read.
AccountVersions read_account(log::LogWriter& writer, const Tables& tables, uint32_t account,
                             AccountState& state) {
  const commit::Store& store = writer.store();
  const auto hot = commit::read_cell<3>(store, writer.executor(), tables.account(account));
  const uint64_t traits = hot.value[kTraits];
  const auto limit = [&](uint32_t word) {
    return static_cast<Amount>(
        commit::read_word(store, writer.executor(), tables.profile(account), word).value);
  };
  state.traits = traits;
  state.available = static_cast<Amount>(hot.value[kAvailable]);
  state.held = static_cast<Amount>(hot.value[kHeld]);
  state.min = traits & kMinIsZero ? 0 : traits & kHasMin ? limit(kMinAvailable) : INT64_MIN;
  state.max = traits & kHasMax ? limit(kMaxAvailable) : INT64_MAX;
  return {hot.version, hot.word_version[kTraits]};
}

RunningBalances::Leg& RunningBalances::leg_of(uint32_t account) {
  for (Leg& leg : std::span(legs_, count_))
    if (leg.account == account) return leg;
  Leg& leg = legs_[count_];
  const bool is_known = count_ < known_ && leg.account == account;
  const bool was_busy = leg.is_busy;
  const uint64_t former_version = leg.version;
  leg = {};
  leg.account = account;
  known_ = std::max(known_, ++count_);
  if (account < tables_.account_count())
    static_cast<AccountVersions&>(leg) = read_account(writer_, tables_, account, leg);
  leg.is_busy =
      (is_known && (was_busy || former_version != leg.version)) || base::tuning.begin_slow != 0;
  return leg;
}

Verdict RunningBalances::judge(std::span<PlannedPayment> payments) {
  count_ = 0;
  const Verdict verdict =
      judge_in_turn(payments, [this](uint32_t account) -> Leg& { return leg_of(account); });
  if (verdict.code == Code{}) return verdict;
  refused_ = &leg_of(payments[verdict.payment].payment().postings()[verdict.posting].account.index);
  return verdict;
}

uint32_t RunningBalances::entries() const {
  uint32_t entries = 0;
  for (const Leg& leg : std::span(legs_, count_)) entries += leg.entries();
  return entries;
}

// A credit's bound and a step of a hold would both name kHeld, which a commit may name only once.
bool RunningBalances::Leg::may_be_added() const {
  if (is_balanced && !base::mutated(base::Mutant::balancing_at_any_version)) return false;
  return is_busy && !is_closing && !(moved_peak && has_hold_step);
}

void RunningBalances::add_busy(commit::WriteSet& set, const Leg& leg) const {
  const Unit unit = tables_.account(leg.account);
  WideAmount most = leg.most;
  if (leg.moved_peak) {
    const auto peak = static_cast<Amount>(leg.available + *leg.moved_peak);
    most = std::min(most, add_held_bound(set, unit, peak, leg.held) - *leg.moved_peak);
  }
  set.add(unit, kAvailable, static_cast<Amount>(leg.moved),
          static_cast<Amount>(leg.least + leg.moved), static_cast<Amount>(most + leg.moved));
  if (leg.held_moved != 0) set.add(unit, kHeld, static_cast<Amount>(leg.held_moved), 0, INT64_MAX);
  set.check(unit, kTraits, leg.traits_version);
}

void RunningBalances::add_changes(commit::WriteSet& set) const {
  uint32_t left = entries();
  for (const Leg& leg : std::span(legs_, count_)) {
    const Unit unit = tables_.account(leg.account);
    const auto put = [&](uint32_t word, Amount before, WideAmount change) {
      set.set(unit, word, leg.version, static_cast<uint64_t>(before + change),
              static_cast<uint64_t>(before));
    };
    if (leg.may_be_added() && set.has_room(left + (leg.moved_peak ? 2 : 1), 0)) {
      add_busy(set, leg);
    } else {
      put(kAvailable, leg.available, leg.moved);
      if (leg.held_moved != 0) put(kHeld, leg.held, leg.held_moved);
      if (leg.is_closing) set.set(unit, kTraits, leg.version, leg.traits | kClosed, leg.traits);
    }
    left -= leg.entries();
  }
}

// The refused account is named more often than any other: see refused_posting().
void RunningBalances::add_refusal(commit::WriteSet& set, Code code) const {
  for (const Leg& leg : std::span(legs_, count_))
    if (leg.is_balanced) set.guard(tables_.account(leg.account), leg.version);
  const Unit unit = tables_.account(refused_->account);
  if (refused_->is_balanced) return set.guard(unit, refused_->version);
  const auto moved = static_cast<Amount>(refused_->moved);
  if (code == Code::insufficient_available)
    set.deny(unit, kAvailable, moved, refused_->min, INT64_MAX);
  if (code == Code::ceiling_exceeded) set.deny(unit, kAvailable, moved, INT64_MIN, refused_->max);
  set.check(unit, kTraits, refused_->traits_version);
}

void RunningBalances::fill(std::span<const PlannedPayment> payments, const commit::WriteSet& set,
                           const commit::CommitResult& result, std::span<Receipt> receipts) {
  for (Leg& leg : std::span(legs_, count_)) {
    const commit::EntryValue& entry = set.entries_of(tables_.account(leg.account)).front();
    if (entry.mode() != commit::Mode::add) continue;
    const auto index = static_cast<uint32_t>(&entry - set.entries().data());
    leg.available = static_cast<Amount>(writer_.agreed_value(result, index));
  }
  for (size_t p = 0; p < payments.size(); ++p) {
    const Payment& payment = payments[p].payment();
    Receipt& receipt = receipts[p] = {.position = {result.position},
                                      .time_ms = static_cast<int64_t>(set.time_ms()),
                                      .balances_known = true,
                                      .balance_count = payment.posting_count()};
    if (payments[p].is_balancing()) receipt.moved = payment.postings()[0].amount;
    for (uint32_t i = 0; i < receipt.balance_count; ++i) {
      Leg& leg = leg_of(payment.postings()[i].account.index);
      if (is_first_of_account(payment, i))
        leg.available += static_cast<Amount>(payments[p].step_of(leg.account));
      receipt.available[i] = leg.available;
    }
  }
}

}  // namespace casbook::book
