// A session: one thread's place in a book, from which it commits.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <casbook/account.h>
#include <casbook/export.h>
#include <casbook/hold.h>
#include <casbook/lease.h>
#include <casbook/lease_step.h>
#include <casbook/payment.h>
#include <casbook/payment_request.h>
#include <casbook/settings.h>

namespace casbook {

class Book;

// How safe an answer has to be before it is given, as in pay(payment, level, timeout).
struct Until {
  std::optional<Level> level{};  // absent: the session's level
  std::chrono::milliseconds timeout{5000};
};

// Options for opening a ledger or an account, and for changing an account.
struct ChangeOptions {
  std::optional<Level> level{};  // absent: Book::best_level()
  std::chrono::milliseconds timeout{5000};
  // Makes a change safe to repeat: pass Book::position() from before the first attempt. If the
  // account's limits, code, freezing or closure were set after it, the call changes nothing. It
  // succeeds if the account is as requested, and fails with account_changed otherwise. Openings
  // are always safe to repeat, and ignore it.
  std::optional<Position> unchanged_since{};
};

// Used by one thread at a time; may move between threads. Many sessions per process are fine. The
// destructor gives the slot back; a session that is lost with its thread is given back when its
// process ends. While one thread is in a call, a call of another thread fails with session_busy
// and does nothing.
//
// A payment or a change of a lease that names no level waits up to 5 s for the session's level,
// which is Book::best_level() unless Book::open_session() was given another. Only release() never
// waits. Ledgers and accounts default to the best level in every session.
//
// Commits are lock-free: a killed or stopped process delays no other process. These calls block:
// wait_acquire(), wait_acquire_all(), revoke(), and any call with a level above `memory`.
// All calls can answer book_closed, book_moved,
// backpressure and forked beside what is listed; in a cluster also not_leader with the leader's
// address, in place of book_closed, and where a daemon had to move the book, what Book::attach()
// answers. Where several groups share the accounts (<casbook/slots.h>), slot_moved or slot_moving
// for an account, or a name in change_leases(), that this one does not serve; nothing was done, and
// a payment id that has an answer here gets that.
//
// In a cluster, the leader carries out the calls of a follower's sessions. Such a
// call blocks until its result is durable and this host has applied it, and it outlasts a change of
// leader. It waits for its timeout, or for 5 s beyond any wait for a lease if it takes none. Then
// it answers outcome_unknown, or not_leader if it never left this host. Calls with a timeout of 0
// are not forwarded, and neither are the plain pay() and pay_batch() of a session at `memory`.
//
// While the daemon of a single host resizes the book, every call that commits waits, for at most 10
// s or its timeout, and then answers book_closed. open_ledger() and open_account() also wait while
// the daemon enlarges their full table.
//
// book_moved: the book's file was removed or replaced, which a session sees within 100 ms. Open the
// book again. Where no daemon served it then, a receipt of level `memory` from those 100 ms may be
// in no book: its id, sent again, says so.
class CASBOOK_EXPORT Session {
 public:
  Session(Session&&) noexcept;
  Session& operator=(Session&&) noexcept;
  ~Session();

  // The next seven wait for their level as pay() does, and can fail with level_unavailable (nothing
  // was done) or outcome_unknown. A change that is resent to the leader takes effect at most once,
  // and fails with account_changed if another change came in between.

  // Opening what is open with the same properties answers the same. Errors: bad_argument,
  // ledger_exists, book_full.
  Result<LedgerInfo> open_ledger(std::string_view name, uint32_t scale,
                                 const ChangeOptions& how = {});
  // Errors: bad_argument, ledger_missing, account_exists, book_full.
  Result<Account> open_account(const AccountId& id, const AccountOptions& options,
                               const ChangeOptions& how = {});
  // Opens the accounts in order, and waits once for all of them. Each succeeds or fails separately.
  std::vector<Result<Account>> open_accounts(std::span<const AccountId> ids,
                                             const AccountOptions& options,
                                             const ChangeOptions& how = {});
  // Errors: bad_argument, account_missing, account_closed.
  Result<void> set_limits(Account account, const AccountLimits& limits,
                          const ChangeOptions& how = {});
  // Limits, code and freezing in one commit; id and ledger never change. Errors: as set_limits().
  Result<void> change_account(Account account, const AccountChange& change,
                              const ChangeOptions& how = {});
  // Errors: account_missing, account_not_empty. Closing twice is no error.
  Result<void> close_account(Account account, const ChangeOptions& how = {});
  // Opens a closed account again, with the limits, code and freezing that it had. Reopening an open
  // account is no error. Errors: account_missing.
  Result<void> reopen_account(Account account, const ChangeOptions& how = {});

  // Executes a payment, all or nothing, once per id. A receipt means that the money moved (now, or
  // under an earlier call with this id: `replayed`); every refusal is an Error.
  // Errors, in this order: bad_argument; book_closed; payment_conflict; payment_too_old,
  // payment_from_future; lease_missing, lease_superseded; account_missing, ledger_mismatch,
  // account_closed*, account_frozen*; amount_overflow; insufficient_available*, ceiling_exceeded*;
  // payment_window_full, backpressure. Those with * are recorded: the id keeps this answer.
  // Crash: the payment happened or not; sending the same id again gives the answer.
  // Cost at `memory`: no allocation, and one system call in 100 ms.
  Result<Receipt> pay(const Payment& payment);
  // As pay(), but waits until the answer is as safe as `level`: the payment, or what a refusal
  // saw. Also: level_unavailable (nothing was done; at once when no daemon serves the book, 10 ms
  // after its death), outcome_unknown (the time is over; it may get there yet), undone.
  Result<Receipt> pay(const Payment& payment, Level level, std::chrono::milliseconds timeout);
  // Calls pay() for each payment in turn, and prefetches the memory that the next ones need. That
  // only hides some cache misses, so the gain is modest. The payments succeed or fail separately,
  // and share one wait; answers[i] is the result of payments[i]. Precondition: at least as many
  // answers as payments; asserted.
  void pay_batch(std::span<const Payment> payments, std::span<Result<Receipt>> answers);
  // The same, but each answer means what that of pay() with a level means. The payments share one
  // timeout, and a follower forwards them together.
  void pay_batch(std::span<const Payment> payments, std::span<Result<Receipt>> answers,
                 Until until);
  // Prefetches the memory that `payment` will need. Call it a few payments ahead.
  void prefetch(const Payment& payment) const;

  // The next six take a payment id, guards and limits as pay() does, with its errors and its
  // answers to a retry.

  // Executes a list of payments, up to 64 postings in all, as a whole or not at all, at one
  // position. Each is judged after those before it. Error::payment names the one that is refused;
  // where that is recorded, the ids of the others keep linked_refused.
  Result<std::vector<Receipt>> pay_linked(std::span<const Payment> payments, Until until = {});
  // Moves the one debit of `payment` from available to held, until it is captured or voided, or
  // `ttl` of the book's age has passed. The payment id names the hold. Also: book_full.
  Result<Receipt> hold(const Payment& payment, std::chrono::milliseconds ttl, Until until = {});
  // Captures a hold. `payment` must debit the held account by at most the held amount. The rest of
  // the hold becomes available again.
  // Also, not recorded: hold_missing, hold_ended, hold_exceeded.
  Result<Receipt> capture(const PaymentId& hold, const Payment& payment, Until until = {});
  // Gives a payment or a capture back: all refunds together move no account by more than it did.
  // `payment` has the refund's id, and the postings or none: see Refund. Also, not recorded:
  // payment_missing and overrun (give Refund::original), refund_exceeded, book_full.
  // A payment that has left the ring is fetched as by Book::find_payment(), unless the timeout is
  // 0.
  Result<Receipt> refund(const Refund& refund, const Payment& payment, Until until = {});
  // Executes any request, with the errors that <casbook/payment_request.h> lists for it.
  // The replay of a balancing payment fetches its amount as refund() fetches a payment.
  Result<Receipt> submit(const PaymentRequest& request, Until until = {});
  // As pay_linked(), for requests of any kind. A request cannot relate to another one of its list.
  Result<std::vector<Receipt>> submit_linked(std::span<const PaymentRequest> requests,
                                             Until until = {});
  // Makes the rest of a hold available again; no error where it was voided before, or has expired.
  // `user` is recorded as by Payment::user(). Errors: hold_missing; hold_ended: it was captured.
  Result<HoldInfo> void_hold(const PaymentId& hold, Until until = {}, std::string_view user = {});
  // Ends all holds that are due, and returns how many. A daemon does it within a second, and so
  // does a payer who needs their money.
  Result<uint64_t> expire_holds();
  // Frees the room of what was refunded of payments before that position. From then on their
  // refunds are payment_too_old. Errors: bad_argument: it lies after the end of the log.
  Result<void> forget_refunds(Position before);

  // Changes up to 16 settings by one commit, and returns their position; commits nothing where they
  // are so already. Errors: bad_argument; settings_changed: Settings::position is not `expected`;
  // book_full.
  Result<Position> configure(std::span<const SettingChange> changes, Until until = {},
                             std::optional<Position> expected = {});

  // A grant that does not reach the session's level is released, and the call fails.

  // One try. Errors: bad_argument; lease_held (also when it is free and a waiter is about to take
  // it); lease_deadlock (this owner_id holds a share and asks for all of it, or the reverse);
  // book_full.
  Result<Grant> try_acquire(std::string_view lease, const AcquireOptions& options = {});
  // Waits until the lease is free, at most `wait` (options.wait is not looked at), and sleeps in
  // the kernel meanwhile. First come, first served. Also: wait_timeout, wait_cancelled.
  Result<Grant> wait_acquire(std::string_view lease, const AcquireOptions& options,
                             std::chrono::milliseconds wait);
  // The same with options.wait, which is 0 unless it was set: then it answers at once, as
  // try_acquire() does.
  Result<Grant> wait_acquire(std::string_view lease, const AcquireOptions& options);
  // Errors: lease_missing, lease_superseded, lease_expired (also if nobody took it).
  Result<Grant> renew(const Lease& lease, std::chrono::milliseconds ttl);
  // Errors: lease_missing, lease_superseded: nothing was changed.
  Result<Released> release(const Lease& lease, uint64_t operation_id = 0);
  // As renew(), but the lease ends `ttl` from now also if that is sooner than before.
  Result<Grant> set_ttl(const Lease& lease, std::chrono::milliseconds ttl);
  // Turns an exclusive lease into the first share of a shared one, with a new token and the time
  // that was left; no waiter gets in between. Errors: as renew(); bad_argument, book_full.
  Result<Grant> downgrade(const Lease& lease, uint32_t permits = kSharedLease);
  // Changes how many may hold a shared lease, until its last holder has left; callers go on asking
  // with the former number. Evicts no holder. Errors: bad_argument, lease_missing, lease_held (it
  // is exclusive).
  Result<Position> set_permits(std::string_view lease, uint32_t permits);

  // Asks the holders to release it: their state is `revoking`, and no renewal goes beyond the grace
  // time. Errors: bad_argument, lease_missing, lease_superseded (options.token).
  Result<Revoked> request_release(std::string_view lease, const RevokeOptions& options);
  // The same; then blocks until each has released it or its time is over, and takes it from those
  // that are left: their tokens pay nothing once this returns. Also: wait_cancelled. After that or
  // a crash the lease expires with the grace time, and its token pays until the next grant.
  Result<Revoked> revoke(std::string_view lease, const RevokeOptions& options = {});

  // As wait_acquire() of up to 16 exclusive leases by one commit, all or none; holds none while it
  // waits, and re-enters none. The grants are in the order of the names, and have one token.
  Result<std::vector<Grant>> wait_acquire_all(std::span<const std::string_view> leases,
                                              const AcquireOptions& options = {});
  // Runs work(LeaseStep&) on one moment, and commits its writes at once if every lease that it read
  // is unchanged; else runs it anew. So it may have no side effects, and may not use this session.
  // It returns void or Result<void>; after an error or an exception nothing is changed. Returns the
  // position of the commit, which is the token of its grants; without writes, of the last commit.
  // Errors: those of the work and of LeaseStep; book_full.
  template <class Work>
  Result<Position> change_leases(Work work) {
    return run_lease_step([&work](LeaseStep& step) -> Result<void> {
      if constexpr (std::is_void_v<decltype(work(step))>)
        return work(step), Result<void>();
      else
        return work(step);
    });
  }

 private:
  friend class Book;
  friend class LeaseHandle;
  friend struct SessionAccess;
  Book share_book() const;
  Result<Position> run_lease_step(const std::function<Result<void>(LeaseStep&)>& work);
  struct Impl;
  explicit Session(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace casbook
