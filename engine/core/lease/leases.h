// What a session does to leases. Each change is one commit, whose claim in the log is its
// linearization point; a crash before it changes nothing, one behind it is finished by any helper.
//
//   free --acquire--> held --release--> free
//                      | deadline over, or the bound owner dead: it has lapsed
//                      +--acquire by another--> held (another token)
//
// L1  The token is the position of the grant: the version of the holder's word. Re-entry and
//     renewal write other words, so they keep it.
// L2  Only the commit decides: a holder whose lease was taken finds another token, whatever its
//     clock says. The deadline and the death of the owner only allow the taking.
// L3  A bound owner is declared dead only by the arena in which it is attached (same incarnation);
//     anywhere else its lease lives by the TTL alone. A host holder is declared dead by its host.
// L4  A commit that fills or frees a seat also counts it in seat 0. A lapsed share counts until a
//     commit evicts it, so no more tokens pay than there were permits, and none beside an
//     exclusive one.
//
// Errors and costs: <casbook/session.h>.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "base/inlining.h"
#include "lease/draft.h"
#include "lease/lines.h"
#include "lease/recent_clock.h"
#include "lease/table.h"
#include "log/log_writer.h"

namespace casbook::lease {

// Of an attempt: another commit came first, which is progress; plan again. Never leaves this layer.
constexpr Code kConflict{};
template <class T>
bool is_conflict(const Result<T>& result) {
  return !result && result.error().code == kConflict;
}
template <class Attempt>
auto retry_conflicts(Attempt attempt) {
  auto result = attempt();
  while (is_conflict(result)) result = attempt();
  return result;
}

// One attempt at a commit.
struct Moment {
  log::LogWriter& writer;
  int64_t date_ms = base::wall_clock_ms();
  int64_t now_ns = base::boot_clock_ns();

  commit::Executor* executor() const { return &writer.executor(); }
};

class Leases {
 public:
  Leases(const commit::Store& store, arena::AttachmentRef self,
         const arena::LifeWatch* watch = nullptr)
      : store_(store), table_(store), owners_(store, self, watch), lines_(store, owners_) {}
  Leases(const Leases&) = delete;
  Leases& operator=(const Leases&) = delete;

  const Table& table() const { return table_; }
  void act_as(const arena::HolderName& holder) { owners_.act_as(holder); }
  // Marks the next calls as repetitions of attempts that began after `position`. A lease remembers
  // only its last operation ID, so they fail with outcome_unknown if that was replaced since.
  void set_first_attempt(std::optional<Position> position) { first_attempt_ = position; }
  // Lets the next calls act for the waiter that joined the line of `name` at `arrival`, unless 0.
  void act_for_waiter(std::string_view name, Arrival arrival) {
    waiter_ticket_ = ticket_of(arrival);
    if (waiter_ticket_ != kNoTicket) waiter_hash_ = table_.key_of(name).hash;
  }
  // If the writer has a stamp, a grant commits only if `check` succeeds, which may add guards.
  using StampCheck = std::function<Result<void>(std::string_view name, commit::WriteSet& set)>;
  void set_stamp_check(StampCheck check) { stamp_check_ = std::move(check); }

  // leases.cc
  Result<Grant> try_acquire(log::LogWriter& writer, std::string_view name,
                            const AcquireOptions& options, int64_t date_ms,
                            Ticket ticket = kNoTicket);
  enum class Renewal { at_least, exactly };
  Result<Grant> renew(log::LogWriter& writer, const Lease& lease, std::chrono::milliseconds ttl,
                      int64_t date_ms, Renewal renewal = Renewal::at_least);
  Result<Released> release(log::LogWriter& writer, const Lease& lease, uint64_t operation_id,
                           int64_t date_ms);
  // Frees the lease of a holder that its own host has found dead, whatever its count.
  Result<void> free_abandoned(log::LogWriter& writer, const Lease& lease);
  // After a recovery, before anybody sees the book: every lease that is held has its whole TTL
  // again, since the clock of its deadline was another machine's, or another boot's. Some are
  // renewed by one commit. `first`: where to go on, 0 to begin; returns the next such place, 0 when
  // all are done. Errors: backpressure, book_closed; call again with the same `first`.
  // If this clock is known to be `shift_ns` ahead of that one, each lease keeps its remaining time.
  Result<uint64_t> restart_ttls(log::LogWriter& writer, uint64_t first, int64_t date_ms, std::optional<int64_t> shift_ns);

  // shares.cc
  Result<Grant> downgrade(log::LogWriter& writer, const Lease& lease, uint32_t permits);
  Result<Position> set_permits(log::LogWriter& writer, std::string_view name, uint32_t permits);

  // revoke.cc
  Result<Revoked> request_release(log::LogWriter& writer, std::string_view name,
                                  const RevokeOptions& options);
  Result<Revoked> revoke(log::LogWriter& writer, std::string_view name,
                         const RevokeOptions& options);

  // wait.cc
  Result<Grant> acquire(log::LogWriter& writer, std::string_view name,
                        const AcquireOptions& options, int64_t date_ms);
  Result<std::vector<Grant>> acquire_all(log::LogWriter& writer,
                                         std::span<const std::string_view> names,
                                         const AcquireOptions& options);

 private:
  friend class Step;
  struct Request {
    Key key;
    const AcquireOptions& options;
    Ticket ticket;
  };
  // Why the last attempt answered lease_held.
  struct Obstacle {
    uint64_t hash = 0;
    int64_t deadline_ns = kNever;
  };

  Ticket ticket_in(uint64_t hash) const { return hash == waiter_hash_ ? waiter_ticket_ : kNoTicket; }
  bool must_check_stamp(const Moment& at) const { return at.writer.stamp().is_set() && stamp_check_; }

  // leases.cc
  Result<Grant> attempt(const Moment& at, const Request& request);
  Result<Grant> meet_holder(const Moment& at, const Request& request, Slot& slot);
  Result<Grant> grant_new_name(const Moment& at, const Request& request, const Slot& home);
  Result<Released> attempt_release(log::LogWriter& writer, const Lease& lease,
                                   uint64_t operation_id, int64_t date_ms);
  bool may_have_forgotten(const Slot& slot, uint32_t operation_word) const;
  Code refuse_held(const Key& key, int64_t deadline_ns = kNever);
  Result<void> read_held(const Moment& at, const Lease& lease, Slot& slot) const;
  // Returns the deadline.
  int64_t plan_grant(const Moment& at, Slot& slot, std::string_view name,
                     const AcquireOptions& options, uint64_t traits = 0) const;
  // Gives a key that has no slot one in the draft. Those that have one are claimed before.
  Result<Slot*> insert(const Moment& at, Draft& draft, const Key& key, const Slot& home);
  // Commits a grant that `set` has the entries of.
  Result<Grant> commit_grant(const Moment& at, commit::WriteSet& set, const Request& request,
                             Unit unit, int64_t deadline_ns);
  Result<Position> commit(const Moment& at, commit::WriteSet& set, commit::Kind kind) const;
  // Commits the end of the slot's holder, and calls the first waiter.
  Result<Position> vacate(const Moment& at, Slot& slot, commit::Kind kind);

  // shares.cc
  Result<Grant> meet_shares(const Moment& at, const Request& request, const Slot& own);
  Result<Grant> grant_share(const Moment& at, const Request& request, const Slot& own, bool exists);
  Result<void> uncount_share(const Moment& at, const Slot& seat, commit::WriteSet& set) const;
  // Answers kConflict if it found any.
  Result<void> evict_lapsed_shares(const Moment& at, const Key& key);

  // revoke.cc
  Result<Position> mark_revoking(const Moment& at, const Lease& lease, int64_t grace_end_ns);

  // wait.cc. `is_answered` tries with a ticket, and returns false after lease_held.
  using Try = std::function<bool(Ticket)>;
  Result<void> wait(uint32_t session, const AcquireOptions& options, const Try& is_answered);
  Result<void> check_wait(const std::stop_token& stop) const;

  const commit::Store& store_;
  Table table_;
  Owners owners_;
  Lines lines_;
  Obstacle obstacle_;
  RecentClock clock_;
  std::optional<Position> first_attempt_;
  uint64_t waiter_hash_ = 0;
  Ticket waiter_ticket_ = kNoTicket;
  StampCheck stamp_check_;
};

// Adds a text to a record's notes: its bytes, then its words. A record has a name, then a value.
void note_text(commit::WriteSet& set, std::string_view text);
// Returns the nth of them; empty if there is none.
std::string noted_text(std::span<const uint64_t> notes, uint32_t nth);

// Returns lease_expired where the caller was stopped for longer than it had.
inline Result<Grant> grant_of(const Lease& lease, int64_t deadline_ns, uint64_t count,
                              Position position, int64_t now_ns = base::boot_clock_ns()) {
  const auto remaining = time_until(deadline_ns, now_ns);
  if (remaining.count() <= 0) return Code::lease_expired;
  return Grant{lease, remaining, static_cast<uint32_t>(count), false, position};
}

// A write set takes 24 KiB of stack. A function that may commit an eviction before its own change
// gets its set here, so that a call has one at a time.
template <class Use>
[[gnu::noinline, CASBOOK_FLATTEN]] auto with_write_set(Use use) {
  commit::WriteSet set;
  return use(set);
}

}  // namespace casbook::lease
