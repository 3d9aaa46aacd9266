#include "book/ids/age.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <numeric>
#include <optional>
#include <utility>

#include "arena/boot_stamp.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/window.h"
#include "book/accounts/hold_table.h"
#include "book/spill/spill_state.h"
#include "log/durable.h"

namespace casbook::book {

using commit::CellImage;

namespace {

constexpr uint32_t kMarkCount = kAgeWordsEnd - kMarks;
// Seven marks span the six intervals of a window, and the eighth is free for reuse.
constexpr int64_t kMarksPerWindow = kMarkCount - 2;
constexpr int64_t kTickMsMax = 60'000;
static_assert(kDateToleranceMs == 2 * kTickMsMax);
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

uint32_t newest_mark(const CellImage& book) {
  const uint64_t* const versions = book.word_version;
  return static_cast<uint32_t>(std::max_element(versions + kMarks, versions + kAgeWordsEnd) -
                               versions);
}

// Returns the position of the newest mark that is older than the window.
uint64_t horizon_of(const CellImage& book, int64_t age_ms, int64_t window_ms) {
  uint64_t horizon = 0;
  if (window_ms == kWindowForever.count()) return horizon;
  for (uint32_t i = kMarks; i < kAgeWordsEnd; ++i)
    if (age_ms - static_cast<int64_t>(book.value[i]) > window_ms)
      horizon = std::max(horizon, book.word_version[i]);
  return horizon;
}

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

Age::Age(const commit::Store& store, const Tables& tables)
    : store_(store),
      tables_(tables),
      window_ms_(static_cast<int64_t>(store.mapping().geometry().window_ms)),
      tick_ms_(std::clamp<int64_t>(window_ms_ / 64, 1, kTickMsMax)) {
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

void Age::look(const CellImage& book, int64_t age_ms, int64_t date_ms) {
  date_ms_ = book.word_version[kDate] == 0 ? date_ms : age_ms + offset_of(book.value[kDate]);
  horizon_ = std::max(horizon_, horizon_of(book, age_ms, window_ms_));
  expiry_horizon_ = limit_expiry(horizon_);
  former_ = {};
  if (horizon_ != 0 || book.value[kFormerHorizon] == 0) return;
  former_ = {UINT64_MAX, static_cast<int64_t>(book.value[kFormerHorizon])};
  for (uint32_t i = kMarks; i < kAgeWordsEnd; ++i)
    if (book.word_version[i] != 0)
      former_.first_tick = std::min(former_.first_tick, book.word_version[i]);
}

// Returns the horizon that another window would have now, or 0 unless that window is shorter.
uint64_t Age::horizon_of_shorter(uint64_t window_ms) const {
  if (window_ms == 0 || std::cmp_greater_equal(window_ms, window_ms_)) return 0;
  CellImage book;
  const int64_t age_ms = peek(book);
  return horizon_of(book, age_ms, static_cast<int64_t>(window_ms));
}

// The horizon was read before. If no spill has begun by now, the first one will go beyond it.
uint64_t Age::limit_expiry(uint64_t horizon) const {
  const uint64_t first_spill = horizon == 0 ? 0 : read_spill_state(store_, tables_).first;
  return first_spill == 0 ? horizon : std::min(horizon, first_spill);
}

void Age::tick(log::LogWriter& writer, HostClock clock) {
  looked_ms_ = clock.date_ms;
  CellImage book;
  commit::read_cell(store_, writer.executor(), tables_.book(), kAgeWordsEnd, book);
  const int64_t age_ms = age_of(book) + passed_ms(book.word_version[kAge]);
  look(book, age_ms, clock.date_ms);
  const bool is_due = book.word_version[kAge] == 0 || age_ms - age_of(book) >= tick_ms_;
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
  if (by_origin && *by_origin > age_ms + kClockNoiseMs)
    commit_tick(writer, book, *by_origin, clock, Cause::resume_by_origin);
  else
    commit_tick(writer, book, age_ms, clock, Cause::resume);
}

std::optional<int64_t> Age::age_by_origin(const CellImage& book) const {
  if (tables_.hold_cells() == 0 || this_boot() == 0) return std::nullopt;
  CellImage rest;
  commit::peek_cell(store_, tables_.hold(0), kTickOrigin + 1, rest);
  if (rest.word_version[kTickOrigin] != book.word_version[kAge] ||
      rest.value[kTickBoot] != this_boot())
    return std::nullopt;
  return base::boot_clock_ns() / base::kNsPerMs - static_cast<int64_t>(rest.value[kTickOrigin]);
}

void Age::add_rest(commit::WriteSet& set, log::LogWriter& writer, int64_t age_ms) const {
  if (tables_.hold_cells() == 0) return;
  const Unit unit = tables_.hold(0);
  const auto rest = commit::read_cell<kLengthened + 1>(store_, writer.executor(), unit);
  const auto write = [&](HoldWord word, uint64_t value) {
    set.set(unit, word, rest.version, value, rest.value[word]);
  };
  if (rest.value[kTickBoot] != this_boot()) write(kTickBoot, this_boot());
  // Rounded up, so that age is rounded down.
  write(kTickOrigin, static_cast<uint64_t>(base::boot_clock_ns() / base::kNsPerMs + 1 - age_ms));
  if (log::is_journaled(store_)) write(kDurableAge, static_cast<uint64_t>(durable_ms()));
  if (std::cmp_equal(rest.value[kTickWindow], window_ms_)) return;
  write(kTickWindow, static_cast<uint64_t>(window_ms_));
  if (horizon_of_shorter(rest.value[kTickWindow]) != 0)
    write(kLengthened, rest.value[kLengthened] + 1);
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
  const int64_t read_ns =
      base::mutated(base::Mutant::age_before_commit) ? base::boot_clock_ns() : 0;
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
  // The origin was read before the commit of the last tick. If that session slept in between, the
  // origin overstates the age of that tick's mark (G1), so the mark is replaced.
  const uint32_t mark =
      cause == Cause::resume_by_origin ? newest_mark(book) : place_of_mark(book, age_ms);
  put(set, book, mark, static_cast<uint64_t>(age_ms));
  add_rest(set, writer, age_ms);
  const commit::CommitResult result = writer.commit(set);
  // A conflict means that another session ticked or opened an account. The next call retries.
  if (result.outcome != commit::Outcome::committed) return;
  note_seen(result.position, read_ns != 0 ? read_ns : base::boot_clock_ns());
}

// Returns the mark that a tick writes. The newest mark moves with each tick, to cover payments made
// before a pause. A new mark begins once the previous one is far enough behind. It takes an empty
// word, or the oldest mark's if the second oldest has also left the window.
uint32_t Age::place_of_mark(const CellImage& book, int64_t age_ms) const {
  const auto passed_since_mark = [&](uint32_t word) {
    return age_ms - static_cast<int64_t>(book.value[word]);
  };
  std::array<uint32_t, kMarkCount> words;  // newest first, with the empty ones last
  std::iota(words.begin(), words.end(), uint32_t{kMarks});
  // An insertion sort, because a payment must not allocate.
  for (uint32_t i = 1; i < kMarkCount; ++i)
    for (uint32_t k = i; k > 0; --k)
      if (book.word_version[words[k]] > book.word_version[words[k - 1]])
        std::swap(words[k], words[k - 1]);
  const uint32_t newest = words[0], before = words[1], second = words[kMarkCount - 2],
                 oldest = words[kMarkCount - 1];
  if (book.word_version[before] != 0 && passed_since_mark(before) * kMarksPerWindow < window_ms_)
    return newest;
  if (book.word_version[oldest] == 0 || passed_since_mark(second) > window_ms_) return oldest;
  return newest;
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
  if (tables_.hold_cells() == 0) return 0;
  return static_cast<int64_t>(commit::peek_word(store_, tables_.hold(0), kDurableAge).value);
}

int64_t Age::clock_ahead_ms(int64_t date_ms) const {
  CellImage book;
  const int64_t age_ms = peek(book);
  return book.word_version[kDate] == 0 ? 0 : date_ms - offset_of(book.value[kDate]) - age_ms;
}

uint64_t Age::peek_horizon() const {
  CellImage book;
  const int64_t age_ms = peek(book);
  return horizon_of(book, age_ms, window_ms_);
}

uint64_t Age::peek_forgotten_horizon() const {
  if (tables_.hold_cells() == 0) return peek_horizon();
  // kLengthened is read last, because the tick that sets it may replace the only old mark.
  const uint64_t before_tick =
      horizon_of_shorter(commit::peek_word(store_, tables_.hold(0), kTickWindow).value);
  const uint64_t lengthened = commit::peek_word(store_, tables_.hold(0), kLengthened).version;
  return std::max({peek_horizon(), before_tick, lengthened});
}

}  // namespace casbook::book
