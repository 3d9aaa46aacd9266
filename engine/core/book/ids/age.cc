#include "book/ids/age.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "arena/boot_stamp.h"
#include "base/clock.h"
#include "base/hash.h"
#include "book/accounts/hold_table.h"
#include "log/durable.h"

namespace casbook::book {

using commit::CellImage;

namespace {

// Two ways to count the same time differ by less than this.
constexpr int64_t kClockNoiseMs = 50;
constexpr int64_t kYearMs = 366ll * 24 * 3600 * 1000;

int64_t age_of(const CellImage& book) { return static_cast<int64_t>(book.value[kAge]); }
int64_t offset_of(uint64_t date) { return static_cast<int64_t>(date) >> 1; }
uint64_t make_date(int64_t offset_ms, bool is_synchronised) {
  return static_cast<uint64_t>(offset_ms) << 1 | static_cast<uint64_t>(is_synchronised);
}
bool is_near(int64_t offset_ms, uint64_t date) {
  return std::abs(offset_ms - offset_of(date)) <= kDateToleranceMs;
}
bool was_synchronised(const CellImage& book) { return book.value[kDate] & 1; }

// Distinguishes boots. A book's file on a disk can be used after a reboot or on another host, where
// the stored time of the boot clock has no meaning.
constexpr uint32_t kBootBits = 14;
using arena::this_boot;

// us on CLOCK_BOOTTIME:50 | boot:14
uint64_t make_seen(int64_t at_ns) {
  return static_cast<uint64_t>(at_ns / 1000 + 1) << kBootBits | this_boot() % (1u << kBootBits);
}

// Returns the milliseconds since this host first saw the tick, or nothing if it has not.
std::optional<int64_t> passed_since(const base::AtomicPair& seen, uint64_t tick) {
  // [age] Acquire: a reader that sees the tick also sees its time, or a later one.
  const uint64_t last = seen.lo.load_acquire();
  const uint64_t at = seen.hi.load_relaxed();
  const uint64_t now = make_seen(base::boot_clock_ns());
  if (last != tick || ((now ^ at) & ((1u << kBootBits) - 1)) != 0 || now < at) return std::nullopt;
  return static_cast<int64_t>(((now >> kBootBits) - (at >> kBootBits)) / 1000);
}

}  // namespace

Age::Age(const commit::Store& store, const Tables& tables) : store_(store), tables_(tables) {
  (void)this_boot();  // Reads the boot ID now, so that no payment has to.
}

int64_t Age::passed_ms(uint64_t tick) const {
  if (const auto passed = passed_since(store_.control().tick_seen, tick)) return *passed;
  note_seen(tick, base::boot_clock_ns());
  return 0;
}

void Age::note_seen(uint64_t tick, int64_t at_ns) const {
  base::AtomicPair& seen = store_.control().tick_seen;
  const base::Pair before{seen.lo.load_relaxed(), seen.hi.load_relaxed()};
  // [age] If the CAS fails, another session has noted this tick or a later one.
  if (before.lo <= tick) (void)seen.cas16_acq_rel(before, {tick, make_seen(at_ns)});
}

void Age::tick(log::LogWriter& writer, HostClock clock) {
  looked_ms_ = clock.date_ms;
  CellImage book;
  commit::read_cell(store_, writer.executor(), tables_.book(), kAgeWordsEnd, book);
  const int64_t age_ms = age_of(book) + passed_ms(book.word_version[kAge]);
  date_ms_ = book.word_version[kDate] == 0 ? clock.date_ms : age_ms + offset_of(book.value[kDate]);
  const bool is_due = book.word_version[kAge] == 0 || age_ms - age_of(book) >= kTickMs;
  const bool is_news =
      clock.is_synchronised &&
      (!was_synchronised(book) || !is_near(clock.date_ms - age_ms, book.value[kDate]));
  if (is_due || is_news) commit_tick(writer, book, age_ms, clock, Cause::tick);
}

void Age::tick_now(log::LogWriter& writer, HostClock clock) {
  CellImage book;
  commit::read_cell(store_, writer.executor(), tables_.book(), kAgeWordsEnd, book);
  commit_tick(writer, book, age_of(book) + passed_ms(book.word_version[kAge]), clock, Cause::tick);
}

void Age::resume(log::LogWriter& writer, HostClock clock) {
  CellImage book;
  commit::read_cell(store_, writer.executor(), tables_.book(), kAgeWordsEnd, book);
  if (book.word_version[kAge] == 0) return;  // no id was ever recorded
  int64_t age_ms = age_of(book) + passed_ms(book.word_version[kAge]);
  if (clock.is_synchronised && was_synchronised(book))
    age_ms = std::max(age_ms, clock.date_ms - offset_of(book.value[kDate]));
  const std::optional<int64_t> by_origin = age_by_origin(book);
  if (by_origin && *by_origin > age_ms + kClockNoiseMs) age_ms = *by_origin;
  commit_tick(writer, book, age_ms, clock, Cause::resume);
}

std::optional<int64_t> Age::age_by_origin(const CellImage& book) const {
  if (this_boot() == 0) return std::nullopt;
  CellImage rest;
  commit::peek_cell(store_, tables_.hold(0), kTickOrigin + 1, rest);
  if (rest.word_version[kTickOrigin] != book.word_version[kAge] ||
      rest.value[kTickBoot] != this_boot())
    return std::nullopt;
  return base::boot_clock_ns() / base::kNsPerMs - static_cast<int64_t>(rest.value[kTickOrigin]);
}

void Age::add_rest(commit::WriteSet& set, log::LogWriter& writer, int64_t age_ms) const {
  const Unit unit = tables_.hold(0);
  const auto rest = commit::read_cell<kDurableAge + 1>(store_, writer.executor(), unit);
  const auto write = [&](HoldWord word, uint64_t value) {
    set.set(unit, word, rest.version, value, rest.value[word]);
  };
  if (rest.value[kTickBoot] != this_boot()) write(kTickBoot, this_boot());
  // Rounded up, so that age is rounded down.
  write(kTickOrigin, static_cast<uint64_t>(base::boot_clock_ns() / base::kNsPerMs + 1 - age_ms));
  if (log::is_journaled(store_)) write(kDurableAge, static_cast<uint64_t>(durable_ms()));
}

void Age::put(commit::WriteSet& set, const CellImage& book, uint32_t word, uint64_t value) const {
  set.set(tables_.book(), word, book.version, value, book.value[word]);
}

// Accepts an unsynchronised clock once it has shown another date for an hour. The book's date is
// marked unsynchronised at once, or a restart would count a clock step as elapsed time. kDateBefore
// has that date minus age in seconds (40 bits), and the minute of age when it was first seen (24).
void Age::doubt_date(commit::WriteSet& set, const CellImage& book, int64_t offset_ms,
                     int64_t age_ms) const {
  constexpr uint64_t kMinuteMask = 0xffffff, kMinutes = 60;
  const uint64_t minute = static_cast<uint64_t>(age_ms / 60'000) & kMinuteMask;
  const uint64_t before = book.value[kDateBefore];
  const int64_t told_ms = (static_cast<int64_t>(before) >> 24) * 1000;
  const bool told_before =
      book.word_version[kDateBefore] != 0 && std::abs(offset_ms - told_ms) <= kDateToleranceMs;
  if (!told_before)
    put(set, book, kDateBefore, static_cast<uint64_t>(offset_ms / 1000) << 24 | minute);
  const bool is_believed = told_before && ((minute - before) & kMinuteMask) >= kMinutes &&
                           offset_ms + age_ms >= kClockSetMs;
  if (is_believed)
    put(set, book, kDate, make_date(offset_ms, false));
  else if (was_synchronised(book))
    put(set, book, kDate, make_date(offset_of(book.value[kDate]), false));
}

void Age::commit_tick(log::LogWriter& writer, const CellImage& book, int64_t age_ms,
                      HostClock clock, Cause cause) {
  const bool is_resumed = cause != Cause::tick;
  commit::WriteSet set;
  set.describe(commit::Kind::move_horizon, clock.date_ms);
  put(set, book, kAge, static_cast<uint64_t>(age_ms));
  const int64_t offset_ms = clock.date_ms - age_ms;
  const uint64_t date = book.value[kDate];
  const int64_t away_ms = offset_ms - offset_of(date);  // after a resume: the time without a host
  if (book.word_version[kDate] == 0 || clock.is_synchronised ||
      (is_resumed && away_ms >= 0 && away_ms < kYearMs))
    put(set, book, kDate, make_date(offset_ms, clock.is_synchronised));
  else if (is_resumed)
    put(set, book, kDate, make_date(offset_of(date), false));
  else if (!is_near(offset_ms, date))
    doubt_date(set, book, offset_ms, age_ms);
  add_rest(set, writer, age_ms);
  const commit::CommitResult result = writer.commit(set);
  // A conflict means that another session ticked or opened an account. The next call retries.
  if (result.outcome != commit::Outcome::committed) return;
  note_seen(result.position, base::boot_clock_ns());
}

int64_t Age::peek(CellImage& book) const {
  commit::peek_cell(store_, tables_.book(), kAgeWordsEnd, book);
  const auto passed = passed_since(store_.control().tick_seen, book.word_version[kAge]);
  return age_of(book) + passed.value_or(0);
}

int64_t Age::now_ms() const {
  // Progress: each retry follows a tick, which would have made the computed age too low.
  for (;;) {
    const commit::WordImage tick = commit::peek_word(store_, tables_.book(), kAge);
    const int64_t age_ms = static_cast<int64_t>(tick.value) + passed_ms(tick.version);
    if (commit::peek_word(store_, tables_.book(), kAge).version == tick.version) return age_ms;
  }
}

int64_t Age::peek_ms() const {
  CellImage book;
  return peek(book);
}

int64_t Age::ticked_ms() const {
  return static_cast<int64_t>(commit::peek_word(store_, tables_.book(), kAge).value);
}

int64_t Age::ticked_date_ms() const {
  CellImage book;
  peek(book);
  return book.word_version[kDate] == 0 ? 0 : age_of(book) + offset_of(book.value[kDate]);
}

int64_t Age::durable_ms() const {
  if (!log::is_journaled(store_)) return peek_ms();
  const commit::WordImage tick = commit::peek_word(store_, tables_.book(), kAge);
  if (Position{tick.version} <= log::durable_position(store_))
    return static_cast<int64_t>(tick.value);
  return static_cast<int64_t>(commit::peek_word(store_, tables_.hold(0), kDurableAge).value);
}

int64_t Age::clock_ahead_ms(int64_t date_ms) const {
  CellImage book;
  const int64_t age_ms = peek(book);
  return book.word_version[kDate] == 0 ? 0 : date_ms - offset_of(book.value[kDate]) - age_ms;
}

}  // namespace casbook::book
