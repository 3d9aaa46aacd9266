#include "book/pay/pay.h"

#include <algorithm>
#include <functional>
#include <limits>

#include "base/assert.h"
#include "base/clock.h"
#include "base/inlining.h"
#include "book/accounts/accounts.h"
#include "book/accounts/reading.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/compound.h"
#include "book/pay/foreign_ids.h"
#include "book/remote_handle.h"
#include "book/spill/spill_state.h"
#include "log/log_reader.h"

namespace casbook::book {

using base::FaultPoint;
using base::Mutant;
using commit::CellImage;
using commit::Outcome;

namespace {

constexpr uint32_t kFastAttemptsMax = 3;
constexpr uint32_t kBackoffPausesMax = 64;
constexpr int64_t kAmountMin = std::numeric_limits<int64_t>::min();
constexpr int64_t kAmountMax = std::numeric_limits<int64_t>::max();

Error refusal(Code code) { return {code, false, 0, 0, {}}; }

Error refusal_for_account(Error refused, const Payment& payment, uint32_t account) {
  uint32_t posting = 0;
  while (payment.postings()[posting].account.index != account) ++posting;
  return at_posting(std::move(refused), payment, posting);
}

void pause_after(uint32_t tries) {
  for (uint32_t i = 0; i < std::min(1u << std::min(tries, 6u), kBackoffPausesMax); ++i)
    base::spin_pause();
}

// Statistics, written by this session alone.
void count(base::AtomicU64& counter) { counter.store_relaxed(counter.load_relaxed() + 1); }

Code check_guard(log::LogWriter& writer, const Guard& guard) {
  const commit::Store& store = writer.store();
  if (guard.unit >= store.units() || !store.is_cell(guard.unit, guard.word))
    return Code::lease_missing;
  const commit::WordImage holder =
      commit::read_word(store, writer.executor(), guard.unit, guard.word);
  if (holder.value == 0 || guard.word_version == 0) return Code::lease_missing;
  return holder.version == guard.word_version ? Code{} : Code::lease_superseded;
}

}  // namespace

bool is_recorded(Code code) {
  return code == Code::account_closed || code == Code::account_frozen ||
         code == Code::insufficient_available || code == Code::ceiling_exceeded;
}

[[gnu::cold]] Error window_full(log::LogWriter& writer, const Tables& tables) {
  if (urge_spill(writer, tables)) return awaiting_spill();
  const arena::Geometry& geometry = writer.store().mapping().geometry();
  return {.code = Code::payment_window_full,
          .detail = "the book is full, and has no daemon to move its payment IDs to disk. It was "
                    "sized for " + std::to_string(geometry.payments) +
                    " payments. Serve it with casbook serve, or enlarge it with casbook resize --payments"};
}

Error still_crossing() {
  return {.code = Code::outcome_unknown,
          .detail = "the payment is still on its way to the payee's group"};
}

void Payer::pay_slow(const Payment& payment, std::span<const Guard> guards, const Key& key,
                     CommonPayer::Paid paid, Result<Receipt>& answer) {
  uint32_t tries = 0;
  while (paid == CommonPayer::Paid::lost && ++tries < kFastAttemptsMax) {
    pause_after(tries - 1);
    paid = common_.try_pay(payment, guards, key, *answer);
  }
  if (paid == CommonPayer::Paid::yes) return;
  if (defect_beside_postings(payment) || !net_distinct(payment)) {
    if (const Result<void> sound = check_single(payment); !sound) {
      answer = sound.error();
      return;
    }
    net(payment);
  }
  content_.take(payment);
  // Progress: each further attempt means that another commit changed a cell of this payment; from
  // the slow lane on, only its id's bucket or the flags of its accounts can still do that.
  const bool begins_slow = base::tuning.begin_slow >> leg_count_ & 1;
  for (;; ++tries) {
    const bool slow = tries >= kFastAttemptsMax || begins_slow;
    if (attempt(payment, guards, key, slow, answer) == Step::answered) return;
    pause_after(tries);
  }
}

// Makes a leg of each posting where there is nothing to net: different accounts of one ledger,
// which balance. False: not that shape.
bool Payer::net_distinct(const Payment& payment) {
  const uint32_t count = payment.posting_count(), ledger = payment.postings()[0].account.ledger;
  if (count < kPostingsMin || count > kPostingsMax) return false;
  WideAmount sum = 0;
  uint64_t seen = 0;  // a bit for each account, modulo 64
  for (uint32_t i = 0; i < count; ++i) {
    const Posting& posting = payment.postings()[i];
    const uint32_t account = posting.account.index;
    if (posting.amount <= 0 || posting.account.ledger != ledger) return false;
    const auto is_same = [account](const Leg& other) { return other.account == account; };
    if (seen >> account % 64 & 1 && std::any_of(legs_, legs_ + i, is_same)) return false;
    seen |= uint64_t{1} << account % 64;
    Leg& leg = legs_[i];
    leg.account = account;
    leg.handle_ledger = ledger;
    leg.traits = 0;
    leg.delta = signed_amount(posting);
    sum += leg.delta;
  }
  leg_count_ = count;
  return sum == 0;
}

// Nets the postings of each account, so that the write set names a word once.
void Payer::net(const Payment& payment) {
  leg_count_ = 0;
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    if (!is_first_of_account(payment, i)) continue;
    Leg& leg = legs_[leg_count_++] = {};
    leg.account = payment.postings()[i].account.index;
    leg.handle_ledger = payment.postings()[i].account.ledger;
    leg.delta = net_of(postings_of(payment), leg.account);
  }
}

Payer::Step Payer::attempt(const Payment& payment, std::span<const Guard> guards, const Key& key,
                           bool slow, Result<Receipt>& answer) {
  set_.clear();
  // [gate] Before everything but bad arguments.
  if (!(store_.control().gate.load_acquire() & 1 && store_.is_leading())) {
    answer = refusal(store_.closed_code());
    return Step::answered;
  }
  const int64_t now = base::wall_clock_ms();
  // Whoever opens the book by now would not find this payment.
  if (!store_.mapping().name().holds(now)) [[unlikely]] {
    answer = refusal(Code::book_moved);
    return Step::answered;
  }
  ids_.keep_age(writer_, now);
  // Read before the id, though the id's answer comes first: its bucket is most often still on its
  // way from memory. What decides is compared again inside the commit.
  read_legs();
  begin_slot_check(payment);
  const Judgement judged = judge(payment);
  const Code guarded = check_guards(writer_, guards);
  const IdScope scope = slots_.scope_of(slots_.find_payer_slot(payment));
  IdPlan plan = ids_.plan(writer_.executor(), key, now, set_, scope);
  if (plan.kind == IdPlan::Kind::raced) return Step::again;
  if (plan.kind == IdPlan::Kind::found) {
    answer = replay(payment, key, plan.answer);
    return Step::answered;
  }
  if (slots_.is_member()) [[unlikely]] {
    if (const auto admitted = admit_in_cluster(payment, key, plan); !admitted) {
      answer = admitted.error();
      return Step::answered;
    }
  }
  const Code first = plan.kind == IdPlan::Kind::too_old          ? Code::payment_too_old
                     : plan.kind == IdPlan::Kind::from_future    ? Code::payment_from_future
                     : guarded != Code{}                         ? guarded
                     : judged.cause && !is_recorded(judged.code) ? judged.code
                     : plan.kind == IdPlan::Kind::window_full    ? Code::payment_window_full
                                                                 : Code{};
  if (first != Code{}) {
    answer = first == judged.code
                 ? refusal_for_account(refusal(first), payment, judged.cause->account)
             : first == Code::payment_window_full ? window_full(writer_, tables_)
                                                  : refusal(first);
    return Step::answered;
  }
  if (judged.code == Code::insufficient_available && judged.cause->has_holds()) {
    const auto was_due = holds_.expire_first_due(judged.cause->account);
    if (!was_due) answer = was_due.error();
    if (!was_due || *was_due) return was_due ? Step::again : Step::answered;
  }
  if (!slow)
    add_fast(judged.cause);
  else if (judged.cause)
    add_denial(judged);
  else
    add_slow();
  return finish(payment, guards, judged, now, answer);
}

Result<Receipt> Payer::replay(const Payment& payment, const Key& key, const IdAnswer& found) const {
  if (auto comparable = slots_.check_comparable(payment, found); !comparable)
    return comparable.error();
  return answer_again(store_, tables_, {payment, content_.hash()},
                      slots_.recognise(ids_, key, found, content_.hash(), kept_content_));
}

// The token is the version of the holder's word: it changes with every grant and every release, not
// with a renewal. Checked here for the answer, and again inside the commit for safety.
Code check_guards(log::LogWriter& writer, std::span<const Guard> guards) {
  Code code{};
  for (const Guard& guard : guards) {
    const Code found = check_guard(writer, guard);
    if (found != Code{} && (code == Code{} || found < code)) code = found;
  }
  return code;
}

void add_guards(commit::WriteSet& set, std::span<const Guard> guards) {
  if (base::mutated(Mutant::guard_skipped)) return;
  for (const Guard& guard : guards) {
    bool is_repeated = false;  // the same lease twice is one guard
    for (const Guard& other : guards.first(&guard - guards.data()))
      is_repeated |= other.unit == guard.unit;
    if (!is_repeated) set.check(guard.unit, guard.word, guard.word_version);
  }
}

void Payer::begin_slot_check(const Payment& payment) {
  kept_content_ = content_.hash();
  const auto is_named = [](const Leg& leg) {
    return (leg.traits & kNamed) != 0 || is_remote({leg.account, leg.handle_ledger});
  };
  if (std::none_of(legs_, legs_ + leg_count_, is_named)) [[likely]]
    return slots_.skip();
  slots_.begin();
  if (!slots_.is_placed()) return;
  kept_content_ = placed_content(store_, tables_, payment);
  common_.take_placed();
}

// A crossing that ends after the id was planned writes its bucket, so this commit fails.
Result<void> Payer::admit_in_cluster(const Payment& payment, const Key& key, IdPlan& plan) {
  const PayerSlot slot = slots_.find_payer_slot(payment);
  const bool has_holds = std::any_of(legs_, legs_ + leg_count_, std::mem_fn(&Leg::has_holds));
  if (has_holds && holds_.table().has_crossing(payment.id(), slot)) return still_crossing();
  if (auto unused = check_foreign_use(ids_, slots_, payment.id(), slot); !unused) return unused;
  slots_.judge_date(key, plan);
  return slots_.admit(payment);
}

[[CASBOOK_FLATTEN]] void Payer::read_legs() {
  for (uint32_t i = 0; i < leg_count_; ++i)
    if (legs_[i].account < tables_.account_count()) read_leg(legs_[i]);
}

void Payer::read_leg(Leg& leg) {
  const auto hot = commit::read_cell<3>(store_, writer_.executor(), tables_.account(leg.account));
  leg.version = hot.version;
  leg.traits = hot.value[kTraits];
  leg.traits_version = hot.word_version[kTraits];
  leg.available = static_cast<int64_t>(hot.value[kAvailable]);
  leg.held = static_cast<Amount>(hot.value[kHeld]);
  leg.min = kAmountMin, leg.max = kAmountMax;
  const bool needs_min = leg.delta < 0 && (leg.traits & kHasMin) && !(leg.traits & kMinIsZero);
  const bool needs_max = leg.delta > 0 && (leg.traits & kHasMax);
  if (leg.delta < 0 && (leg.traits & kMinIsZero)) leg.min = 0;
  leg.has_profile_limit = needs_min || needs_max;
  if (!leg.has_profile_limit) return;
  // A change of the limits writes the hot cell too, so its version vouches for what is read here.
  CellImage profile;
  commit::read_cell(store_, writer_.executor(), tables_.profile(leg.account), kMaxAvailable + 1,
                    profile);
  leg.profile_version = profile.version;
  if (needs_min) leg.min = static_cast<int64_t>(profile.value[kMinAvailable]);
  if (needs_max) leg.max = static_cast<int64_t>(profile.value[kMaxAvailable]);
}

Payer::Judgement Payer::judge(const Payment& payment) const {
  Judgement first;
  for (const Leg& leg : std::span(legs_, leg_count_)) {
    const Code code =
        judge_move(leg, payment, {.account = leg.account, .step = leg.delta, .moved = leg.delta});
    if (code != Code{} && (!first.cause || code < first.code)) first = {code, &leg};
  }
  return first;
}

// A refusal guards what it judged, else the log would hold one that was false at its position; the
// account that it is for twice, so that the record tells which (see refused_posting()).
// An account whose postings cancel out is written too: the record has to say what it held.
void Payer::add_fast(const Leg* refused) {
  // Write sets like order. By counting, as the branches of a sort would go wrong every other time.
  const Leg* ordered[kPostingsMax];
  for (const Leg& leg : std::span(legs_, leg_count_)) {
    size_t below = 0;
    for (const Leg& other : std::span(legs_, leg_count_)) below += other.account < leg.account;
    ordered[below] = &leg;
  }
  for (uint32_t i = 0; i < leg_count_; ++i) {
    const Leg& leg = *ordered[i];
    const Unit unit = tables_.account(leg.account);
    if (refused) {
      if (base::mutated(Mutant::refusal_unguarded)) continue;
      set_.guard(unit, leg.version);
      if (refused == &leg) set_.guard(unit, leg.version);
    } else {
      set_.set(unit, kAvailable, leg.version, static_cast<uint64_t>(leg.available + leg.delta),
               static_cast<uint64_t>(leg.available));
    }
  }
}

void Payer::add_slow() {
  for (uint32_t i = 0; i < leg_count_; ++i) {
    const Leg& leg = legs_[i];
    const Unit unit = tables_.account(leg.account);
    set_.check(unit, kTraits, leg.traits_version);
    const auto delta = static_cast<Amount>(leg.delta);
    Amount max = leg.max;
    if (delta > 0)
      max = std::min(max, add_held_bound(set_, unit, leg.available + delta, leg.held));
    set_.add(unit, kAvailable, delta, leg.min, max);
    if (leg.has_profile_limit) set_.guard(tables_.profile(leg.account), leg.profile_version);
  }
}

void Payer::add_denial(const Judgement& judged) {
  const Leg& cause = *judged.cause;
  const Unit unit = tables_.account(cause.account);
  set_.check(unit, kTraits, cause.traits_version);
  if (judged.code <= Code::account_frozen) return;  // the flags are the reason
  set_.deny(unit, kAvailable, static_cast<Amount>(cause.delta), cause.min, cause.max);
  if (cause.has_profile_limit) set_.guard(tables_.profile(cause.account), cause.profile_version);
}

Payer::Step Payer::finish(const Payment& payment, std::span<const Guard> guards,
                          const Judgement& judged, int64_t now_ms, Result<Receipt>& answer) {
  if (is_stamp_stale(writer_, tables_, payment.id())) {
    answer = stale_stamp_error(store_);
    return Step::answered;
  }
  const auto refused = static_cast<uint8_t>(judged.code);
  ids_.insert(set_, refused, kept_content_, now_ms);
  add_guards(set_, guards);
  slots_.add_to(set_);
  set_.describe(refused ? commit::Kind::refusal : commit::Kind::payment, now_ms);
  note_payment(set_, payment, content_, refused);
  base::fault_point(FaultPoint::payment_planned);
  const commit::CommitResult result = writer_.commit(set_);
  switch (result.outcome) {
    case Outcome::conflict:
    case Outcome::refused:  // judged again from what the accounts hold now
      return Step::again;
    case Outcome::sealed:
    case Outcome::backpressure:
      answer = failure_of(store_, result.outcome);
      return Step::answered;
    case Outcome::committed:
      break;
  }
  base::fault_point(FaultPoint::payment_committed);
  arena::SessionSlot& slot = store_.session(writer_.session());
  count(refused ? slot.denials : slot.payments);
  if (set_.has_agreed_entries()) count(slot.slow_lane);
  if (refused)
    answer = refusal_for_account({judged.code, false, result.position, now_ms, {}, true}, payment,
                                 judged.cause->account);
  else
    fill_receipt(payment, now_ms, result, *answer);
  return Step::answered;
}

// In the slow lane what was planned with may be old: the agreed values are what counts.
void Payer::correct_slow(const commit::CommitResult& result, int64_t* after) const {
  const auto entries = set_.entries();
  for (uint32_t e = 0; e < entries.size(); ++e)
    for (uint32_t l = 0; entries[e].mode() == commit::Mode::add && l < leg_count_; ++l)
      if (entries[e].unit() == tables_.account(legs_[l].account))
        after[l] = static_cast<Amount>(writer_.agreed_value(result, e) + legs_[l].delta);
}

// What is available after the payment, per posting: as written, or as agreed in the slow lane.
void Payer::fill_receipt(const Payment& payment, int64_t now_ms, const commit::CommitResult& result,
                         Receipt& receipt) const {
  receipt.position = {result.position};
  receipt.time_ms = now_ms;
  receipt.balances_known = true;
  receipt.balance_count = payment.posting_count();
  int64_t after[kPostingsMax];
  for (uint32_t l = 0; l < leg_count_; ++l)
    after[l] = static_cast<Amount>(legs_[l].available + legs_[l].delta);
  if (set_.has_agreed_entries()) correct_slow(result, after);
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    uint32_t l = i < leg_count_ ? i : 0;  // most often posting i is leg i
    while (legs_[l].account != payment.postings()[i].account.index)
      l = l + 1 < leg_count_ ? l + 1 : 0;
    receipt.available[i] = after[l];
  }
}

Result<Receipt> answer_again(const commit::Store& store, const Tables& tables,
                             const SentPayment& sent, const IdAnswer& recorded) {
  if (recorded.code == kUnreadable) return spill_unreadable();
  log::Record record;
  PaymentInfo info;
  const bool held =
      log::fetch(store, Position{recorded.position}.lsn(), record) == log::Fetch::got &&
      find_payment(tables, record, sent.payment.id(), info);
  if (recorded.content != sent.content) {
    Error conflict = held ? describe_conflict(sent, info) : refusal(Code::payment_conflict);
    conflict.position = recorded.position;
    conflict.time_ms = recorded.time_ms;
    return conflict;
  }
  const auto read_traits = [&](uint32_t posting) {
    return peek_traits(store, tables, sent.payment.postings()[posting].account.index);
  };
  if (auto same = check_retried_ledgers(sent.payment, recorded, std::ref(read_traits)); !same)
    return same.error();
  if (recorded.code == kCrossing) return still_crossing();
  if (recorded.code != 0) {
    Error refused{
        static_cast<Code>(recorded.code), true, recorded.position, recorded.time_ms, {}, true};
    if (!held || info.executed || refused.code == Code::linked_refused) return refused;
    add_ledgers(store, tables, info);
    refused.posting = refused_posting(tables, record, info);
    if (refused.posting) refused.account = info.postings[*refused.posting].account;
    return refused;
  }
  Receipt receipt;
  receipt.position = {recorded.position};
  receipt.time_ms = recorded.time_ms;
  receipt.replayed = true;
  receipt.balances_known = held;
  receipt.balance_count = held ? info.posting_count : 0;
  if (held) receipt.available = info.available;
  if (held) receipt.moved = moved_by(info);
  return receipt;
}

}  // namespace casbook::book
