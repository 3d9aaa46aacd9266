// A book's age measures elapsed time. Holds expire by age, so a wrong wall clock never ends one
// early. The date comes from the wall clock. It is displayed, and is used to refuse IDs from the
// future.
//
// Sessions periodically write the age into the book cell. Such a commit is called a tick.
//
//   kAge         ms, as of the last tick
//   kDate        date less age, ms << 1 | 1 if the host's clock was synchronised
//   kDateBefore  what an unsynchronised clock has told last that disagreed with kDate
//
// Cell 0 of the table of holds has the rest.
//
//   kTickBoot    identifies the boot of the host that ticked
//   kTickOrigin  its CLOCK_BOOTTIME less age, in ms; valid if the word has the version of kAge
//   kDurableAge  the age of the newest tick that was durable when the last tick was made
//
// G1 Between ticks age goes on by CLOCK_BOOTTIME from when this host first saw the tick, which is
//    after its commit. So age never runs ahead of the time that has passed, whichever host ticked
//    before, however often one died, and though a session slept in its tick.
// G2 After any restart, reboot or failover, age is at least that of the last durable tick.
//
// A rebuilt or restored book counts the time since its last tick if that tick was made in the same
// boot of this host, or if the wall clock was synchronised both then and now.
// Crash windows: none; a tick is one commit, and what this host has seen of it only makes age
// exact.
#pragma once

#include <algorithm>
#include <optional>

#include "book/layout.h"
#include "commit/read.h"
#include "log/log_writer.h"

namespace casbook::book {

// A reading of the wall clock, and whether the host keeps that clock synchronised.
struct HostClock {
  int64_t date_ms = 0;
  bool is_synchronised = false;
};

constexpr int64_t kTickMs = 60'000;
// Clocks disagree if they differ by more than this. A smaller difference can be the time between
// the last tick and a crash of its host.
constexpr int64_t kDateToleranceMs = 2 * kTickMs;
// A clock before 2020-01-01 was never set. The book ignores it, also when it judges IDs.
constexpr int64_t kClockSetMs = 1'577'836'800'000;

class Age {
 public:
  Age(const commit::Store& store, const Tables& tables);

  // Tries once to tick if a tick is due. Every payment calls it, mostly for one comparison.
  void keep(log::LogWriter& writer, int64_t date_ms) {
    if (date_ms - looked_ms_ >= kTickMs || date_ms < looked_ms_) [[unlikely]]
      tick(writer, {date_ms});
  }
  // Ticks when a tick is due, or when the clock is synchronised and the book does not know its
  // date.
  void tick(log::LogWriter& writer, HostClock clock);
  // Makes one attempt to tick, whether or not a tick is due.
  void tick_now(log::LogWriter& writer, HostClock clock);
  // Begins a term, and counts as much of the time since the last tick as can be proven.
  void resume(log::LogWriter& writer, HostClock clock);

  // Both return the current age. peek_ms() writes nothing.
  int64_t now_ms() const;
  int64_t peek_ms() const;
  // Returns the age that was written by the last tick.
  int64_t ticked_ms() const;
  // Returns the book's date at the last tick, or 0 before the first tick.
  int64_t ticked_date_ms() const;
  // Returns an age that the book will never fall below (G2). Without a journal the book ends with
  // its host, so that is peek_ms(). Writes nothing.
  int64_t durable_ms() const;
  // Returns the date that the book expected at the last check. The wall clock may differ.
  int64_t date_ms() const { return date_ms_; }
  // Returns how far the wall clock is ahead of the book's date, or 0 before the first tick.
  // Observers may call it.
  int64_t clock_ahead_ms(int64_t date_ms) const;

 private:
  enum class Cause { tick, resume };

  int64_t peek(commit::CellImage& book) const;
  int64_t passed_ms(uint64_t tick) const;
  void note_seen(uint64_t tick, int64_t at_ns) const;
  void put(commit::WriteSet& set, const commit::CellImage& book, uint32_t word,
           uint64_t value) const;
  void doubt_date(commit::WriteSet& set, const commit::CellImage& book, int64_t offset_ms,
                  int64_t age_ms) const;
  void commit_tick(log::LogWriter& writer, const commit::CellImage& book, int64_t age_ms,
                   HostClock clock, Cause cause);
  void add_rest(commit::WriteSet& set, log::LogWriter& writer, int64_t age_ms) const;
  std::optional<int64_t> age_by_origin(const commit::CellImage& book) const;

  const commit::Store& store_;
  const Tables& tables_;
  int64_t looked_ms_ = INT64_MIN / 2, date_ms_ = 0;
};

}  // namespace casbook::book
