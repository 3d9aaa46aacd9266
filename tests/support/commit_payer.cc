#include <cstring>

#include "log/payment_commit.h"
#include "node/payment_plan.h"
#include "support/commit_world.h"

namespace casbook::test {

using commit::CellImage;
using commit::Outcome;
using commit::WriteSet;

// What a payment on the short path read before it began.
struct SeenPayment {
  uint32_t place, from, to;
  uint64_t amount;
  ShortPayment form;
  uint64_t gate = 0;
  CellImage payer, payee, third, bucket, lease;
};

namespace {

constexpr uint32_t kAvailable = 0, kHeld = 1, kMarker = 2;
constexpr int64_t kNoCeiling = INT64_MAX;

// The session's choice of its next descriptor is free; the rule is about the one chosen.
uint32_t adopted(World& world, uint32_t session) {
  commit::Executor(world.store()).run_session(session);
  return session;
}

commit::PaymentWords words_of(const commit::Store& store, const SeenPayment& seen,
                              uint64_t number) {
  const commit::IdBucket& shape = store.paid_cells().id_bucket;
  const uint64_t prints = seen.bucket.value[commit::kPaidPrints];
  const uint64_t gone = seen.bucket.value[commit::kPaidGone];
  const uint32_t free = shape.first_free(prints);
  const uint32_t entry = free < shape.entries ? free : static_cast<uint32_t>(number) % free;
  const uint64_t* const former =
      &seen.bucket.value[commit::kPaidEntry + commit::kPaidEntryWords * entry];
  return {.head = (seen.gate >> 1) << 32 | (1 + number % 1000) << 47,
          .answer = number << 20 | 1 << 9 | 16 << 3,
          .id = {number, 0},
          .amount = seen.amount,
          .accounts = seen.from | uint64_t{seen.to} << commit::kAccountBits |
                      uint64_t{entry} << 2 * commit::kAccountBits,
          .user_data = {~number, 0},
          .version = {seen.payer.version, seen.payee.version},
          .before = {seen.payer.value[kAvailable], seen.payee.value[kAvailable]},
          .places = seen.place | uint64_t{seen.form.is_guarded} << commit::kBucketBits,
          .token = seen.form.is_guarded ? seen.lease.word_version[commit::kPaidHolder] : 0,
          .bucket_version = seen.bucket.version,
          .prints = prints,
          .former = {former[0], former[1], former[2], former[3]},
          .gone = {gone, free < shape.entries ? gone : gone + 1}};
}

// Gives the payment a second credit if there is a third account, an ID's text and a reference.
void extend(const SeenPayment& seen, uint64_t number, commit::PaymentImage& payment) {
  commit::PaymentWords& words = payment.words;
  commit::PaymentExtension& extension = payment.extension;
  const bool has_third = seen.form.third.has_value();
  const uint64_t fee = has_third ? seen.amount / 2 : 0;
  extension.shape = {.postings = has_third ? 3u : 2u,
                     .sides = has_third ? 6u : 2u,
                     .id_text_bytes = kIdBytesMax,
                     .reference_bytes = seen.form.reference_bytes};
  const commit::PaidPosting postings[] = {
      {seen.from, seen.amount, seen.payer.version, words.before[0]},
      {seen.to, seen.amount - fee, seen.payee.version, words.before[1]},
      {seen.form.third.value_or(0), fee, has_third ? seen.third.version : 0,
       has_third ? seen.third.value[kAvailable] : 0}};
  const uint64_t entry = commit::places_of(words).entry;
  commit::set_postings({postings, extension.shape.postings}, words, extension);
  words.accounts |= entry << 2 * commit::kAccountBits;
  std::ranges::fill(extension.id_text, number);
  std::ranges::fill(extension.reference, 0);
  std::memset(extension.reference, static_cast<int>('a' + number % 26), seen.form.reference_bytes);
}

commit::PaymentRun run_of(World& world, const SeenPayment& seen,
                          const commit::PaymentImage& payment) {
  const commit::Store& store = world.store();
  const commit::PaymentWords& words = payment.words;
  const commit::PaymentExtension* const extension = commit::extension_of(payment);
  commit::Cell& bucket = store.cell(world.arena.bucket(seen.place));
  return {.words = words,
          .account = {&store.cell(world.arena.account(seen.from)),
                      &store.cell(world.arena.account(seen.to))},
          .after = {words.before[0] - seen.amount, words.before[1] + seen.amount},
          .bucket = &bucket,
          .entry = commit::first_word_of_entry(bucket, commit::places_of(words).entry),
          .prints = commit::prints_after(store.paid_cells().id_bucket, words, extension),
          .content = commit::hash_content(words, extension),
          .lease = seen.form.is_guarded ? &store.cell(world.arena.lease()) : nullptr};
}

}  // namespace

Payer::Payer(World& world, uint32_t session)
    : world_(world), writer_(world.store(), adopted(world, session)) {}

CellImage Payer::read(uint32_t account) {
  CellSeen seen{.time = {world_.history.known(), 0}, .unit = world_.arena.account(account)};
  CellImage image;
  commit::read_cell(world_.store(), executor(), seen.unit, kAccountWords, image);
  seen.time.ended = world_.now();
  seen.count = kAccountWords;
  seen.has_cell_version = true;
  seen.version = image.version;
  std::copy_n(image.value, kAccountWords, seen.value);
  std::copy_n(image.word_version, kAccountWords, seen.word_version);
  world_.history.cells.push_back(seen);
  return image;
}

commit::CommitResult Payer::try_commit(WriteSet& set) {
  auto& attempts = world_.history.attempts;
  const uint64_t number = attempts.size();
  Attempt& attempt = attempts.emplace_back();
  attempt.time.began = world_.now();
  attempt.entries.assign(set.entries().begin(), set.entries().end());
  set.describe(commit::Kind::payment, static_cast<int64_t>(number));
  set.note(number);
  set.note(~number);
  base::AtomicU64& next = world_.store().session(writer_.session()).next;
  next.initialise(*reinterpret_cast<const uint64_t*>(&next) % world_.options.descriptors);
  const commit::CommitResult result = writer_.commit(set);
  attempts[number].result = result;
  attempts[number].time.ended = world_.now();
  attempts[number].is_answered = true;
  attempts[number].may_be_held = world_.history.may_be_held;
  return result;
}

commit::CommitResult Payer::commit(WriteSet& set) {
  for (;;) {
    WriteSet again = set;
    const commit::CommitResult result = try_commit(again);
    if (result.outcome != Outcome::backpressure) return result;
    world_.schedule.idle();
  }
}

void Payer::add_extra(WriteSet& set, Extra extra, uint32_t third, bool any_version) {
  if (extra == Extra::nothing) return;
  const commit::Unit unit = world_.arena.account(third);
  if (extra == Extra::guard && any_version) {
    set.check(unit, kMarker, commit::peek_word(world_.store(), unit, kMarker).version);
    return;
  }
  const CellImage image = read(third);
  if (extra == Extra::guard) return set.guard(unit, image.version);
  set.set(unit, kMarker, image.version, image.value[kMarker] + 1, image.value[kMarker]);
}

Outcome Payer::transfer_set(uint32_t from, uint32_t to, uint64_t amount, Extra extra,
                            uint32_t third) {
  for (;;) {
    WriteSet set;
    const CellImage payer = read(from), payee = read(to);
    if (payer.value[kAvailable] < amount) return Outcome::refused;
    set.set(world_.arena.account(from), kAvailable, payer.version, payer.value[kAvailable] - amount,
            payer.value[kAvailable]);
    set.set(world_.arena.account(to), kAvailable, payee.version, payee.value[kAvailable] + amount,
            payee.value[kAvailable]);
    add_extra(set, extra, third, false);
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

Outcome Payer::transfer_add(uint32_t from, uint32_t to, uint64_t amount, Extra extra,
                            uint32_t third) {
  for (;;) {
    WriteSet set;
    const auto delta = static_cast<int64_t>(amount);
    set.add(world_.arena.account(from), kAvailable, -delta, 0, kNoCeiling);
    set.add(world_.arena.account(to), kAvailable, delta, 0, 25);
    add_extra(set, extra, third, true);
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

// As book/pay/common_payment.cc has it, with ids that say nothing: a free entry of a bucket, or any.
Outcome Payer::pay(uint32_t from, uint32_t to, uint64_t amount, const ShortPayment& form) {
  const commit::Store& store = world_.store();
  SeenPayment seen{
      .place = static_cast<uint32_t>(world_.schedule.random().below(MemoryArena::kBuckets)),
      .from = from,
      .to = to,
      .amount = amount,
      .form = form};
  for (;;) {
    seen.gate = store.control().gate.load_acquire();
    if (!(seen.gate & 1)) return Outcome::sealed;
    seen.payer = read(from), seen.payee = read(to);
    if (form.third) seen.third = read(*form.third);
    if (seen.payer.value[kAvailable] < amount) return Outcome::refused;
    commit::read_cell(store, executor(), world_.arena.bucket(seen.place),
                      store.paid_cells().id_bucket.words, seen.bucket);
    if (form.is_guarded) commit::read_cell(store, executor(), world_.arena.lease(), 1, seen.lease);
    const Outcome outcome = try_payment(seen);
    if (outcome == Outcome::committed) return outcome;
    if (outcome == Outcome::backpressure) world_.schedule.idle();
  }
}

Outcome Payer::try_payment(const SeenPayment& seen) {
  const uint64_t number = world_.history.attempts.size();
  world_.history.attempts.emplace_back().time.began = world_.now();
  uint64_t reference = 0, position = 0;
  commit::PaymentImage payment;
  payment.words = words_of(world_.store(), seen, number);
  if (seen.form.is_extended) extend(seen, number, payment);
  commit::PaymentRun run = run_of(world_, seen, payment);
  // A follower that finds other cells leaves the short path. Here the payment is planned again.
  const bool is_planned =
      !seen.form.as_follower || replicate::plan_payment(world_.store(), payment, run);
  commit::PaymentRecord* const record =
      is_planned ? writer_.begin_payment(reference, commit::count_extension_slots(payment.words))
                 : nullptr;
  if (record)
    position = writer_.commit_payment(run, *record, reference, commit::extension_of(payment));
  // Sessions that look for a block at the same time can make each other miss the free ones. The
  // product then takes the general path.
  const bool is_held = is_planned && !record && world_.history.may_be_held;
  Attempt& attempt = world_.history.attempts[number];
  attempt.result = {.outcome = is_held         ? Outcome::backpressure
                               : position == 0 ? Outcome::conflict
                                               : Outcome::committed,
                    .position = position};
  attempt.time.ended = world_.now();
  attempt.is_answered = true;
  attempt.may_be_held = world_.history.may_be_held;
  return attempt.result.outcome;
}

Outcome Payer::change_lease() {
  for (;;) {
    WriteSet set;
    CellImage lease;
    commit::read_cell(world_.store(), executor(), world_.arena.lease(), 1, lease);
    set.set(world_.arena.lease(), commit::kPaidHolder, lease.version, lease.value[0] + 1,
            lease.value[0]);
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

Outcome Payer::spread_set(uint32_t from, uint32_t count, uint64_t amount) {
  const auto accounts = static_cast<uint32_t>(world_.arena.shape().accounts);
  const uint64_t taken = (count - 1) * amount;
  for (;;) {
    WriteSet set;
    for (uint32_t i = 0; i < count; ++i) {
      const uint32_t account = (from + i) % accounts;
      const CellImage image = read(account);
      const uint64_t available = image.value[kAvailable];
      if (i == 0 && available < taken) return Outcome::refused;
      set.set(world_.arena.account(account), kAvailable, image.version,
              i == 0 ? available - taken : available + amount, available);
    }
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

Outcome Payer::spread_add(uint32_t from, uint32_t count, uint64_t amount) {
  const auto accounts = static_cast<uint32_t>(world_.arena.shape().accounts);
  WriteSet set;
  for (uint32_t i = 0; i < count; ++i) {
    const int64_t delta =
        i == 0 ? -static_cast<int64_t>((count - 1) * amount) : static_cast<int64_t>(amount);
    set.add(world_.arena.account((from + i) % accounts), kAvailable, delta, 0, kNoCeiling);
  }
  return commit(set).outcome;
}

Outcome Payer::hold_set(uint32_t account, uint64_t amount) {
  for (;;) {
    WriteSet set;
    const commit::Unit unit = world_.arena.account(account);
    const CellImage first = read(account), second = read(account);
    if (second.value[kAvailable] < amount) return Outcome::refused;
    set.set(unit, kAvailable, second.version, second.value[kAvailable] - amount,
            second.value[kAvailable]);
    set.set(unit, kHeld, first.version, first.value[kHeld] + amount, first.value[kHeld]);
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

Outcome Payer::hold_add(uint32_t account, uint64_t amount) {
  WriteSet set;
  const commit::Unit unit = world_.arena.account(account);
  const auto delta = static_cast<int64_t>(amount);
  set.add(unit, kAvailable, -delta, 0, kNoCeiling);
  set.add(unit, kHeld, delta, 0, kNoCeiling);
  return commit(set).outcome;
}

Outcome Payer::record_refusal(uint32_t account, uint64_t amount, uint32_t third) {
  for (;;) {
    WriteSet set;
    set.deny(world_.arena.account(account), kAvailable, -static_cast<int64_t>(amount), 0,
             kNoCeiling);
    add_extra(set, Extra::marker, third, true);
    const Outcome outcome = commit(set).outcome;
    if (is_final(outcome)) return outcome;
  }
}

Outcome Payer::commit_by_chance() {
  Random& random = world_.schedule.random();
  const auto accounts = static_cast<uint32_t>(world_.arena.shape().accounts);
  const auto from = static_cast<uint32_t>(random.below(accounts));
  const auto to = static_cast<uint32_t>((from + 1 + random.below(accounts - 1)) % accounts);
  uint32_t third = 0;
  while (third == from || third == to) ++third;
  auto extra = static_cast<Extra>(random.below(3));
  if (third >= accounts) extra = Extra::nothing;
  const uint64_t amount = 1 + random.below(6);
  const bool any_version = random.below(100) < world_.options.any_percent;
  if (world_.options.shape.payment_blocks != 0) {
    ShortPayment form{.is_guarded = random.one_in(3),
                      .is_extended = random.one_in(2),
                      .as_follower = random.one_in(4)};
    if (form.is_extended && third < accounts && random.one_in(2)) form.third = third;
    // The smaller blocks have room for one slot of extension.
    form.reference_bytes = world_.arena.shape().block_bytes > 512 && random.one_in(2) ? 140 : 9;
    if (random.one_in(3)) return pay(from, to, amount, form);
    if (random.one_in(12)) return change_lease();
  }
  switch (random.below(6)) {
    case 0:
      return any_version ? hold_add(from, amount) : hold_set(from, amount);
    case 1:
      return record_refusal(from, amount + 4, to);
    default:
      return any_version ? transfer_add(from, to, amount, extra, third)
                         : transfer_set(from, to, amount, extra, third);
  }
}

bool Payer::do_anything_wide() {
  Random& random = world_.schedule.random();
  if (random.one_in(2)) return do_anything();
  const auto accounts = static_cast<uint32_t>(world_.arena.shape().accounts);
  const auto from = static_cast<uint32_t>(random.below(accounts));
  const auto count = static_cast<uint32_t>(5 + random.below(accounts - 4));
  const uint64_t amount = 1 + random.below(2);
  const bool any_version = random.below(100) < world_.options.any_percent;
  const Outcome outcome =
      any_version ? spread_add(from, count, amount) : spread_set(from, count, amount);
  return outcome != Outcome::sealed;
}

bool Payer::do_anything() {
  Random& random = world_.schedule.random();
  if (random.one_in(5)) {
    observe_anything(world_);
    return true;
  }
  return commit_by_chance() != Outcome::sealed;
}

}  // namespace casbook::test
