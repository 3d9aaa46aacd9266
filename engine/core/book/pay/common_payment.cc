#include "book/pay/common_payment.h"

#include <utility>

#include "base/clock.h"
#include "base/inlining.h"
#include "book/accounts/hold_table.h"
#include "book/ids/id_home.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/extension_plan.h"
#include "book/user_names.h"
#include "log/payment_commit.h"

namespace casbook::book {

using base::FaultPoint;
using base::Mutant;
using commit::Cell;
using commit::kUnitBytes;

namespace {

constexpr uint64_t kBucketBytes = commit::units_of(commit::kIdBucket.words) * kUnitBytes;

[[gnu::always_inline]] inline void prefetch_lines(const std::byte* first, uint64_t count) {
#pragma GCC unroll 8
  for (uint64_t i = 0; i < count; ++i) base::prefetch_for_write(first + i * kUnitBytes);
}

// Marks the rare branch. After thirty checks, the compiler would otherwise assume that a successful
// payment is the rare one.
[[gnu::noinline, gnu::cold]] CommonPayer::Paid leave_to_general_path() {
  return CommonPayer::Paid::not_common;
}

// Only tests choose this: for payments that begin in the slow lane, or with bit 0 for all.
// Precondition: the payment has at most kPostingsMax postings.
bool begins_on_general_path(const Payment& payment) {
  return (base::tuning.begin_slow & (1u | 1u << payment.posting_count())) != 0;
}

// As PaymentContent::hash().
[[gnu::always_inline]] inline uint64_t hash_pair(const Payment& payment) {
  const auto word = [&](size_t i) {
    const Posting& posting = payment.postings()[i];
    return uint64_t{posting.account.index} * 2 + static_cast<uint64_t>(posting.side);
  };
  const auto amount = static_cast<uint64_t>(payment.postings()[0].amount);
  const uint64_t content[commit::kPaymentContentWords] = {
      payment.user_data()[0], payment.user_data()[1], word(0), amount, word(1), amount};
  return base::hash_bytes(content, sizeof content, payment.code());
}

}  // namespace

[[gnu::always_inline]] inline void CommonPayer::prefetch_home(uint64_t index) {
  constexpr uint64_t kStepMax = 8, kAhead = 4;  // payers that share a counter skip numbers
  const std::byte* const home = buckets_ + index * kBucketBytes;
  const uint64_t step = index - std::exchange(last_home_, index);
  // The ID's entry can be predicted only within a run of numbers.
  if (step > kStepMax) return prefetch_lines(home, kBucketBytes / kUnitBytes);
  const std::byte* const entry = home + kUnitBytes + ids_.last_entry() * kUnitBytes;
  base::prefetch_for_write(home);
  base::prefetch_for_write(entry);
  base::prefetch_for_write(home + kAhead * step * kBucketBytes);
  base::prefetch_for_write(entry + kAhead * step * kBucketBytes);
}

// Prefetching the address of an invalid handle is harmless.
[[CASBOOK_FLATTEN]] void CommonPayer::prefetch(const Payment& payment, Key& key) {
  base::prefetch_for_write(accounts_ + payment.postings()[0].account.index * kUnitBytes);
  base::prefetch_for_write(accounts_ + payment.postings()[1].account.index * kUnitBytes);
  const ExternalId& id = payment.id().value;
  if (id.kind() == ExternalId::Kind::text || id.size() != 16 || payment.posting_count() != 2)
      [[unlikely]]
    return prefetch_slow(payment, key);
  key.form = {.words = {id.words()[0], id.words()[1]},
              .kind = static_cast<uint8_t>(id.kind()),
              .bytes = 16};
  place_id(key, bucket_count_, seed_);
  ids_.spill_view().prefetch(key.hash);
  prefetch_home(key.home);
}

[[gnu::noinline]] void CommonPayer::prefetch_slow(const Payment& payment, Key& key) {
  for (uint32_t i = 2; i < std::min(payment.posting_count(), kPostingsMax); ++i)
    base::prefetch_for_write(accounts_ + payment.postings()[i].account.index * kUnitBytes);
  ids_.make_key(payment.id(), key);
  ids_.spill_view().prefetch(key.hash);
  prefetch_home(key.home);
}

[[gnu::noinline, gnu::cold]] uint64_t CommonPayer::recount_accounts() const {
  account_count_ = tables_.account_count();
  return account_count_;
}

[[gnu::always_inline]] inline bool CommonPayer::is_common(const Payment& payment,
                                                          const Key& key) const {
  const Posting& one = payment.postings()[0];
  const Posting& other = payment.postings()[1];
  const uint32_t last_index = std::max(one.account.index, other.account.index);
  return payment.posting_count() == 2 && payment.reference().empty() && one.amount > 0 &&
         one.amount == other.amount &&
         static_cast<int>(one.side) + static_cast<int>(other.side) == 1 &&
         one.account.index != other.account.index && one.account.ledger == other.account.ledger &&
         (last_index < account_count_ || last_index < recount_accounts()) &&
         // The ID must be displayed in the same form in which it is compared.
         key.form.kind == static_cast<uint8_t>(payment.id().value.kind()) && key.form.kind != 0 &&
         !begins_on_general_path(payment);
}

// Checks a limit in the account's profile. A change of the limit also writes the hot cell, so that
// cell's version protects this read.
[[gnu::noinline]] bool CommonPayer::keeps_limit(uint32_t account, ProfileWord which,
                                                int64_t after) const {
  const auto limit = static_cast<int64_t>(
      commit::read_word(store_, writer_.executor(), tables_.profile(account), which).value);
  return which == kMinAvailable ? after >= limit : after <= limit;
}

// Plans the parts that do not need the cache lines being prefetched.
[[gnu::always_inline]] inline bool CommonPayer::plan_head(const Payment& payment, const Key& key,
                                                          int64_t now_ms) {
  commit::PaymentWords& words = run_.words;
  // An undated ID is spelt in a form that takes the general path.
  words.answer = pack_answer(now_ms, 0, {.kind = key.form.kind, .bytes = key.form.bytes});
  words.id[0] = key.form.words[0], words.id[1] = key.form.words[1];
  words.user_data[0] = payment.user_data()[0], words.user_data[1] = payment.user_data()[1];
  words.places = key.home, words.token = 0;
  run_.lease = nullptr;
  if (!store_.mapping().name().holds(now_ms)) return false;
  // This precedes the read of the gate, because a tick may commit in a later term.
  ids_.keep_age(writer_, now_ms);
  const uint64_t gate = store_.control().gate.load_acquire();  // [gate]
  words.head = payment.code() | gate >> 1 << 32 | key.fingerprint << 47 |
               static_cast<uint64_t>(payment.postings()[0].side) << 63;
  return gate & 1 && store_.is_leading();
}

// Checks the fencing token. The commit checks it again under the lock.
[[gnu::always_inline]] inline bool CommonPayer::plan_lease(const Payment& payment,
                                                           const Guard& guard) {
  const commit::PaidCells& cells = store_.paid_cells();
  const uint64_t index = (guard.unit - cells.first_lease) / commit::units_of(kCellWordsMax);
  if (payment.guard_count() != 1 || index >= cells.leases || guard.word_version == 0) return false;
  Cell& lease = store_.cell(cells.lease(index));
  const commit::Word& holder = lease.word(commit::kPaidHolder);
  // [word] Acquire: version before value. A later value has another version, which the commit
  // finds.
  if (holder.hi.load_acquire() != guard.word_version || holder.lo.load_relaxed() == 0) return false;
  if (base::mutated(Mutant::guard_skipped)) return true;
  run_.lease = &lease;
  run_.words.places |= (index + 1) << commit::kBucketBits;
  run_.words.token = guard.word_version;
  return true;
}

// Reads an account that another commit has locked, and helps that commit.
[[gnu::noinline, gnu::cold]] CommonPayer::AccountWords CommonPayer::read_account_slow(
    uint32_t account) {
  const auto hot = commit::read_cell<3>(store_, writer_.executor(), tables_.account(account));
  return {hot.version, hot.value[kAvailable], hot.value[kHeld], hot.value[kTraits]};
}

// `side` is that of the posting. It is passed separately so that it can be a constant.
[[gnu::always_inline]] inline bool CommonPayer::plan_account(Side side, const Posting& posting,
                                                             PlannedAccount& planned,
                                                             bool is_named) {
  const Account& account = posting.account;
  Cell& cell = *reinterpret_cast<Cell*>(accounts_ + account.index * kUnitBytes);
  AccountWords read{.version = cell.state.load_acquire(),  // [release]
                    .available = cell.word(kAvailable).lo.load_relaxed(),
                    .held = side == Side::credit ? cell.word(kHeld).lo.load_relaxed() : 0,
                    .traits = cell.word(kTraits).lo.load_relaxed()};
  base::acquire_fence();  // [lock]
  if (commit::is_reference(read.version) || cell.state.load_relaxed() != read.version)
    read = read_account_slow(account.index);
  const uint64_t traits = read.traits;
  const uint64_t frozen = side == Side::debit ? kDebitsFrozen : kCreditsFrozen;
  // The ledger is compared separately, because a handle can contain any number.
  if ((traits & kLedgerMask) != account.ledger ||
      (traits & (kOpened | kClosed | kNamed | frozen)) != (kOpened | is_named * kNamed))
    return false;
  const auto before = static_cast<int64_t>(read.available);
  const Amount amount = posting.amount;
  int64_t after = 0;
  if (side == Side::credit ? __builtin_add_overflow(before, amount, &after)
                           : __builtin_sub_overflow(before, amount, &after))
    return false;
  planned = {&cell, read.version, read.available, static_cast<uint64_t>(after)};
  if (side == Side::credit) {
    int64_t total = 0;
    if (__builtin_add_overflow(after, static_cast<int64_t>(read.held), &total)) return false;
    return !(traits & kHasMax) || keeps_limit(account.index, kMaxAvailable, after);
  }
  if (traits & kMinIsZero) return after >= 0;
  return !(traits & kHasMin) || keeps_limit(account.index, kMinAvailable, after);
}

[[gnu::always_inline]] inline bool CommonPayer::plan_one_of_two(Side side, const Posting& posting) {
  PlannedAccount planned;
  if (!plan_account(side, posting, planned)) return false;
  const auto i = static_cast<size_t>(side);
  run_.account[i] = planned.cell;
  run_.words.version[i] = planned.version;
  run_.words.before[i] = planned.before;
  run_.after[i] = planned.after;
  return true;
}

[[gnu::always_inline]] inline bool CommonPayer::plan_id(const Key& key, int64_t now_ms) {
  const commit::IdBucket& shape = commit::kIdBucket;
  Cell& bucket = *reinterpret_cast<Cell*>(buckets_ + key.home * kBucketBytes);
  HomeRoom room{.entry = ids_.last_entry()};
  if (!find_room_for_new_id(bucket, key, ids_, now_ms, room)) return false;
  commit::Word* const entry = &bucket.word(kEntries) + size_t{room.entry} * kIdEntryWords;
  ids_.note_entry(room.entry);
  run_.bucket = &bucket, run_.entry = entry;
  run_.prints = shape.with_print(room.prints, room.entry, key.fingerprint);
  commit::PaymentWords& words = run_.words;
  words.accounts |= uint64_t{room.entry} << 2 * commit::kAccountBits;
  words.bucket_version = room.version, words.prints = room.prints;
  words.gone[0] = room.gone, words.gone[1] = room.gone_after;
  // Relaxed: the commit fails unless these words belong to the bucket's version.
#pragma GCC unroll 4
  for (uint32_t i = 0; i < kIdEntryWords; ++i) words.former[i] = entry[i].lo.load_relaxed();
  return true;
}

// Precondition: the ID is planned. A crossing that ends later writes its bucket.
[[gnu::noinline]] bool CommonPayer::plan_slots(const Payment& payment, const Key& key) {
  slots_.begin();
  if (slots_.head().awaits_ids) return false;
  IdPlan plan{IdPlan::Kind::fresh, {}};
  slots_.judge_date(key, plan);
  if (plan.kind != IdPlan::Kind::fresh || !slots_.admit(payment)) return false;
  extension_.placed_content = placed_content(store_, tables_, payment);
  extension_.slots_version = slots_.head().version;
  const auto has_holds = [this](const Posting& posting) {
    return commit::peek_word(store_, tables_.account(posting.account.index), kHeld).value != 0;
  };
  return std::ranges::none_of(postings_of(payment), has_holds) ||
         !HoldTable(store_, tables_).has_crossing(payment.id(), {});
}

// Fills all of the receipt but the balances.
[[gnu::always_inline]] inline CommonPayer::Paid CommonPayer::commit_plan(
    const commit::PaymentExtension* extension, bool is_pair, int64_t now_ms, Receipt& receipt) {
  base::fault_point(FaultPoint::payment_planned);
  uint64_t reference = 0;
  commit::PaymentRecord* const record =
      writer_.begin_payment(reference, extension ? commit::count_extension_slots(run_.words) : 0);
  if (!record) return leave_to_general_path();
  const uint64_t position = writer_.commit_payment(run_, *record, reference, extension, is_pair);
  if (position == 0) return Paid::lost;
  base::fault_point(FaultPoint::payment_committed);
  receipt.position = {position};
  receipt.time_ms = now_ms;
  receipt.balances_known = true;
  return Paid::yes;
}

[[gnu::noinline, CASBOOK_FLATTEN]] CommonPayer::Paid CommonPayer::try_pay_extended(
    const Payment& payment, const Guard* guard, const Key& key, Receipt& receipt) {
  if (!describe_extension(payment, key, tables_.account_count(), extension_) ||
      begins_on_general_path(payment))
    return leave_to_general_path();
  const int64_t now_ms = base::wall_clock_ms();
  if (!plan_head(payment, key, now_ms) || (guard && !plan_lease(payment, *guard)))
    return leave_to_general_path();
  const uint32_t count = payment.posting_count();
  commit::PaidPosting postings[kPostingsMax];
  Amount available[kPostingsMax];
  for (uint32_t i = 0; i < count; ++i) {
    const Posting& posting = payment.postings()[i];
    PlannedAccount planned;
    if (!plan_account(posting.side, posting, planned, extension_.shape.is_placed))
      return leave_to_general_path();
    postings[i] = {posting.account.index, static_cast<uint64_t>(posting.amount), planned.version,
                   planned.before};
    available[i] = static_cast<Amount>(planned.after);
  }
  commit::set_postings({postings, count}, run_.words, extension_);

  if (!plan_id(key, now_ms)) return leave_to_general_path();
  if (extension_.shape.is_placed && !plan_slots(payment, key)) return leave_to_general_path();
  if (is_stamp_stale(writer_, tables_, payment.id())) return leave_to_general_path();
  run_.content = commit::hash_content(run_.words, &extension_);
  const Paid paid = commit_plan(&extension_, false, now_ms, receipt);
  if (paid != Paid::yes) return paid;
  receipt.balance_count = count;
  std::copy_n(available, count, receipt.available.begin());
  return Paid::yes;
}

// Precondition: is_common(). `user` is null for a payment without one.
[[gnu::always_inline]] inline CommonPayer::Paid CommonPayer::try_pay_pair(
    const Payment& payment, const Guard* guard, const Key& key,
    const commit::PaymentExtension* user, Receipt& receipt) {
  const int64_t now_ms = base::wall_clock_ms();
  run_.words.amount = static_cast<uint64_t>(payment.postings()[0].amount);
  run_.content = hash_pair(payment);
  if (!plan_head(payment, key, now_ms) || (guard && !plan_lease(payment, *guard)))
    return leave_to_general_path();

  const auto debit = static_cast<size_t>(payment.postings()[0].side), credit = debit ^ 1;
  const Posting &from = payment.postings()[debit], &to = payment.postings()[credit];
  run_.words.accounts = from.account.index | uint64_t{to.account.index} << commit::kAccountBits |
                        uint64_t{user != nullptr} << commit::kExtensionSlotsShift;
  if (!plan_one_of_two(Side::debit, from) || !plan_one_of_two(Side::credit, to) ||
      !plan_id(key, now_ms) || is_stamp_stale(writer_, tables_, payment.id()))
    return leave_to_general_path();

  const Paid paid = commit_plan(user, true, now_ms, receipt);
  if (paid != Paid::yes) return paid;
  receipt.balance_count = 2;
  receipt.available[debit] = static_cast<Amount>(run_.after[0]);
  receipt.available[credit] = static_cast<Amount>(run_.after[1]);
  return Paid::yes;
}

[[gnu::noinline]] bool CommonPayer::try_change_user(std::string_view name) {
  static_assert(
      commit::ExtensionShape{.postings = 2, .user_words = commit::kUserWordsMax}.slots() == 1);
  if (defect_of_user(name)) return false;
  describe_user(name, user_extension_);
  user_bytes_ = name.size();
  return true;
}

[[gnu::noinline, CASBOOK_FLATTEN, gnu::hot]] CommonPayer::Paid CommonPayer::try_pay_as_user(
    const Payment& payment, const Guard* guard, const Key& key, Receipt& receipt) {
  const std::string_view last(reinterpret_cast<const char*>(user_extension_.user), user_bytes_);
  if (payment.user() != last && !try_change_user(payment.user())) return leave_to_general_path();
  const Posting& first = payment.postings()[0];
  user_extension_.shape.sides = first.side == Side::credit ? 1 : 2;
  user_extension_.credited_amount = static_cast<uint64_t>(first.amount);
  return try_pay_pair(payment, guard, key, &user_extension_, receipt);
}

// All its callees are inlined, because a payment spends most of its time here.
[[CASBOOK_FLATTEN, gnu::hot]] CommonPayer::Paid CommonPayer::try_pay_unplaced(
    CommonPayer& self, const Payment& payment, const Guard* guard, const Key& key,
    Receipt& receipt) {
  if (!self.is_common(payment, key)) [[unlikely]]
    return self.try_pay_extended(payment, guard, key, receipt);
  if (!payment.user().empty()) return self.try_pay_as_user(payment, guard, key, receipt);
  return self.try_pay_pair(payment, guard, key, nullptr, receipt);
}

CommonPayer::CommonPayer(log::LogWriter& writer, const Tables& tables, PaymentIds& ids)
    : writer_(writer),
      store_(writer.store()),
      tables_(tables),
      ids_(ids),
      accounts_(reinterpret_cast<std::byte*>(&store_.cell(tables.account(0)))),
      buckets_(reinterpret_cast<std::byte*>(&store_.cell(tables.payments(0)))),
      bucket_count_(tables.payment_buckets()),
      seed_(store_.mapping().geometry().hash_seed),
      slots_(store_, tables) {}

void CommonPayer::take_placed() {
  extension_.shape.is_placed = true;
  try_pay_ = [](CommonPayer& self, const Payment& payment, const Guard* guard, const Key& key,
                Receipt& receipt) { return self.try_pay_extended(payment, guard, key, receipt); };
}

}  // namespace casbook::book
