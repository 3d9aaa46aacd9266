// A book: creating, attaching, observing, reading.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include <casbook/account.h>
#include <casbook/audit.h>
#include <casbook/cluster.h>
#include <casbook/export.h>
#include <casbook/history.h>
#include <casbook/hold.h>
#include <casbook/journal.h>
#include <casbook/lease.h>
#include <casbook/log.h>
#include <casbook/payment.h>
#include <casbook/settings.h>
#include <casbook/slots.h>

namespace casbook {

class Session;

// Everything is allocated at creation; casbook resize changes the limits later.
struct CreateOptions {
  std::string directory = "/dev/shm";
  uint64_t accounts = 1024;
  // Payment IDs in memory. A daemon moves older ones to disk. Without one, a full book refuses new
  // IDs.
  uint64_t payments = 100'000;
  uint64_t leases = 256;               // held at one time
  uint64_t ledgers = 64;
  uint32_t sessions = 64;              // at one time, over all processes; up to 1024
  uint64_t records = 65'536;           // kept in the record ring, at least
  std::optional<uid_t> owner{};
  std::optional<gid_t> group{};
  mode_t mode = 0600;                  // every writer is trusted with the money
  // Holds and refunded payments in memory: 320 bytes each, rounded up to thousands. A daemon moves
  // ended holds and refunded sums to disk. 0: one for 40 payments.
  uint64_t holds = 0;
};

struct SessionStatus {
  uint32_t index = 0, attachment = 0;
  int64_t pid = 0;                     // for people only
  bool alive = false;
  uint64_t commits = 0, conflicts = 0, refusals = 0, helps = 0;
};

struct BookStatus {
  std::string name, path;
  uint64_t bytes = 0;
  uint64_t accounts = 0, accounts_max = 0, ledgers = 0, ledgers_max = 0;
  uint64_t payment_entries = 0, payment_entries_max = 0;
  uint64_t payments_max = 0;           // in memory
  // The share of payments_max that is taken by IDs which are not on disk. It is sampled, and right
  // within some percent. From 1 on, payments may be refused.
  double payments_fill = 0;
  uint64_t leases_max = 0, leases_held = 0;
  uint32_t sessions_max = 0;
  uint64_t records_held = 0, records_max = 0;
  Position position;                   // of the last commit
  // Of one executed payment, without waiting for a level, by sample of one in some 250: right within
  // a factor of two. 0: none was sampled yet.
  std::chrono::nanoseconds payment_p50{}, payment_p99{}, payment_max{};
  uint64_t payments_sampled = 0;
  uint64_t term = 0;
  bool open = false, quarantined = false;
  uint64_t takeovers = 0;
  std::vector<SessionStatus> sessions;
  std::vector<FollowerStatus> followers;
  JournalStatus journal{};
  ClusterStatus cluster{};
  // How far the wall clock of this host is ahead of the date that the book expects, by the time
  // that has passed in it. More than two minutes should be looked at.
  std::chrono::milliseconds clock_ahead{};
  uint64_t holds_open = 0, holds_used = 0, holds_max = 0;  // used: as CreateOptions::holds counts
  uint64_t leases_expired = 0;  // or of a dead owner, and not reused yet; not among leases_held
  uint64_t lease_waiters = 0;
  std::chrono::nanoseconds lease_wait_longest{};
};

// Counters since the book was created, over all sessions, and what holds right now. The difference
// of two looks is what happened between them; a look races with the counting, so the last few
// commits may be in one counter and not yet in another.
struct BookActivity {
  Position position;          // of the last commit
  Position durable;           // up to where the journal is synced; {} where there is none
  uint64_t payments = 0;      // executed
  uint64_t denials = 0;       // refused, and recorded so under their ids
  uint64_t commits = 0;       // of every kind
  uint64_t conflicts = 0;     // attempts aborted because another commit came first
  uint64_t helps = 0;         // commits of others brought to their end
  uint64_t slow_lane = 0;     // payments made with any-version entries
  uint64_t takeovers = 0;
  uint64_t leases_held = 0;
  uint32_t sessions = 0;      // in use
  uint64_t records_held = 0, records_max = 0;
  std::vector<FollowerStatus> followers;
  ClusterStatus cluster{};
  std::chrono::milliseconds clock_ahead{};         // as in BookStatus
  double payments_fill = 0;                        // as in BookStatus
  uint64_t leases_expired = 0, lease_waiters = 0;  // as in BookStatus
  std::chrono::nanoseconds lease_wait_longest{};
};

// A mapping of a book in this process. Thread-safe. Must outlive its sessions and readers.
// After fork() the child's copy answers `forked`; attach anew there.
//
// A book lives in the file that has its name. When that was removed, renamed or replaced, each call
// that can fail answers `book_moved`, at the latest 100 ms after. The lists of ledgers and leases
// are then empty, settings_position() changes, and positions and status() stay those of the old
// file. attach() then finds the book that has the name now, or answers book_missing. Handles of
// accounts and ledgers are looked up anew there.
//
// Where a cluster keeps the book, its host may have to build a new file of it when it stops
// leading: book and sessions go there by themselves, at the first call for which they need it. They
// do the same when a running daemon resizes the book. Handles of accounts and ledgers stay valid.
// Until the new file is there, reads are answered from the old one and what would commit answers
// not_leader. Log readers and followers stay, see <casbook/log.h>.
class CASBOOK_EXPORT Book {
 public:
  // Creates and attaches. Errors: bad_argument (which limit), book_exists, no_memory (what is
  // needed, what is available), no_permission, io_error.
  static Result<Book> create(std::string_view name, const CreateOptions& options = {});
  // Errors, each leaving the file as it was: book_missing, foreign_file, format_older,
  // format_newer, truncated, damaged, no_permission, attachments_full, io_error.
  static Result<Book> attach(std::string_view name, const std::string& directory = "/dev/shm");
  // Maps the book read-only. Calls that would write, such as open_session(), follow() and
  // confirm_leading(), fail with read_only.
  static Result<Book> observe(std::string_view name, const std::string& directory = "/dev/shm");
  // Shuts the book and removes its name: no payment is executed any more once this returns.
  // Attached processes keep their memory until they detach. Errors: book_missing, no_permission;
  // already_served: stop its daemon first. A crash inside leaves the book as it was, quarantined,
  // or gone.
  static Result<void> destroy(std::string_view name, const std::string& directory = "/dev/shm");

  Book(Book&&) noexcept;
  Book& operator=(Book&&) noexcept;
  ~Book();

  // `level` is that of the session's payments and leases, if a call names none. It defaults to
  // best_level(). Errors: sessions_full (after taking the dead over), read_only, forked.
  Result<Session> open_session(std::optional<Level> level = {});

  // Ledgers and accounts. Errors: ledger_missing; account_missing. In a cluster, find_ledger() and
  // find_account() block for up to 5 s until the commit that opened it is durable, and then
  // fail with outcome_unknown.
  // On a follower, they call confirm_read() before they report something as missing,
  // unless the book is only observed.
  Result<LedgerInfo> find_ledger(std::string_view name) const;
  std::vector<LedgerInfo> ledgers() const;
  Result<Account> find_account(const AccountId& id) const;
  Result<AccountInfo> account_info(Account account) const;

  // Returns the group of a sharded deployment that owns the account, or would own it. If that is
  // another group, calls that open, read or change the account fail with slot_moved.
  Result<Route> route(const AccountId& id) const;

  // One balance: a few nanoseconds, no write to the arena.
  Result<Balance> balance(Account account) const;
  // Several at one position; `at` {}: now. Errors: account_missing; for the past overrun, undone.
  Result<std::vector<Balance>> balances(std::span<const Account> accounts, Position at = {}) const;
  // All accounts at one position, while writers run. Errors: overrun.
  Result<BookSnapshot> snapshot(Position at = {}) const;
  // The payments of an account from a position on, oldest first. It waits up to 5 s for the daemon
  // to supply those that have left the ring. Errors: overrun if they cannot be had. Its `position`
  // is then a `from` at which the ring begins.
  Result<std::vector<HistoryLine>> history(Account account, Position from = {},
                                           uint32_t count_max = 1000) const;
  // What became of a payment id. Errors: payment_missing.
  Result<PaymentInfo> lookup(const PaymentId& id) const;
  // These two ask this host's daemon, which reads the journal and the archive. Errors: not_served,
  // wait_timeout, past_missing if this host lacks a record that is needed.
  //
  // Returns one page of the account's durable payments. Errors also: bad_argument.
  Result<StatementPage> statement(Account account, const StatementOptions& options = {}) const;
  // Returns the payment at a position. Without one it returns the ID's payment or refusal, however
  // old. Errors also: payment_missing.
  Result<PaymentInfo> find_payment(
      const PaymentId& id, Position at = {},
      std::chrono::milliseconds timeout = std::chrono::seconds(5)) const;
  // A hold that is open or has ended. Errors: hold_missing.
  Result<HoldInfo> hold(const PaymentId& id) const;
  // The open holds of an account, or of all, oldest first; each as of its own moment.
  Result<std::vector<HoldInfo>> holds(std::optional<Account> account = {}) const;
  // What was given back of an executed payment, per posting; of several on one account the first
  // has it all. Errors: payment_too_old: see Session::forget_refunds(). slot_moved: another group
  // counts some of these refunds, so ask a gateway.
  Result<std::array<Amount, kPaymentPostingsMax>> refunded(const PaymentInfo& payment) const;
  // Conservation at one position, and the chain of the records in the ring: of the newest, where
  // writers overwrite the oldest before they are read. Errors: overrun: try again.
  Result<AuditReport> audit() const;

  // Looks for damage in everything the arena holds, the audit included; writes nothing, and the book
  // may be in use. A finding counts only when several looks agree.
  CheckReport check() const;

  // On: no commit is claimed any more once this returns, by anybody: every writing call answers
  // `quarantined`, reading goes on. Off: the book is open again. Each On ends a term, of which there
  // are 32,767. Idempotent. A crash inside leaves the book open or quarantined. Errors: read_only;
  // off also backpressure, book_full (the last term is over).
  Result<void> set_quarantine(bool on);

  // A reader from the oldest record (`from` {}) or from a position, to the durable position where
  // there is a journal, else to the end. Errors: overrun, undone; bad_argument: after the end.
  Result<LogReader> read_log(Position from = {}) const;
  // To the end of what has reached `level`. With `memory` it shows records that a recovery may undo
  // yet. Also: level_unavailable.
  Result<LogReader> read_log(Position from, Level level) const;
  // Registers or resumes a follower. Errors: bad_argument, followers_full, read_only.
  Result<LogFollower> follow(std::string_view name, FullPolicy policy, bool from_oldest = false);

  // Returns its holder, of a shared lease the first. lease_missing: it has none.
  Result<LeaseInfo> lease(std::string_view name) const;
  // Returns each holder, of all leases or of one; those that have expired too.
  std::vector<LeaseInfo> leases() const;
  std::vector<LeaseInfo> lease_holders(std::string_view name) const;
  // Returns what became of a grant. Errors: bad_argument; not_leader if no leader answers.
  Result<LeaseStatus> lease_status(std::string_view name, Position token) const;

  // Returns all settings. Errors: damaged.
  Result<Settings> settings() const;
  // Returns the position of the last change to the settings. The call is cheap. Cache the result of
  // settings(), and reload it when this value changes.
  Position settings_position() const;

  // Returns `durable` where a journal keeps the book, also while its daemon is away; else `memory`.
  Level best_level() const;
  // The position of the last commit. Where an answer carries none (a handle, a change of limits), read
  // it after the answer: everything that the answer shows stands at or before it.
  Position position() const;
  // Everything up to here is on disk; {} where there is no journal.
  Position durable_position() const;
  // Waits until `position` has reached `level`: success means reached. Errors: undone (this book
  // has another commit there, or never had that term), outcome_unknown (the time is over, or the
  // term ended more than 64 terms ago; at once where the journal has failed or stopped, for it will
  // not get there, but not where its daemon was killed: another goes on from there),
  // level_unavailable: only `memory` without a journal. In a cluster, `durable` is the disks of a
  // majority, and the call works on every host.
  Result<void> wait(Position position, Level level, std::chrono::milliseconds timeout) const;
  // Returns the book's ancestry, oldest first. The last element is the current incarnation.
  std::vector<Incarnation> incarnations() const;
  // Returns the id of the incarnation to which `position` belongs in this book. Store it with every
  // position that you keep outside the book.
  uint64_t incarnation_of(Position position) const;
  // Checks that a stored position, which was durable when it was stored, is part of this book's
  // history. Errors: undone (a restore dropped it, or it is from another restore of the same
  // backup), outcome_unknown (this host of a cluster does not have it yet), bad_argument
  // (`incarnation` is 0).
  Result<void> check_position(uint64_t incarnation, Position position) const;
  // Confirms with a majority that this host is the leader, and blocks for up to `timeout` to do so.
  // Returns a position that a majority has, and that includes every payment acknowledged before the
  // call. Read balances at that position for a linearizable result. Without a cluster it returns at
  // once. Errors: read_only, not_leader, wait_timeout.
  Result<Position> confirm_leading(std::chrono::milliseconds timeout);
  // The same on any host of a cluster. It returns when this host has applied
  // the position, so every read after it is linearizable. Concurrent calls share one round.
  // Errors also: level_unavailable if this host's daemon is not running.
  Result<Position> confirm_read(std::chrono::milliseconds timeout) const;
  // Returns how old this host's reads may be, if it has lost contact with the leader or lags behind
  // it. Returns nothing while it is current, and without a cluster. The call is cheap.
  std::optional<std::chrono::milliseconds> staleness() const;
  // Asks the daemon for a checkpoint, blocks for up to `timeout` until it is synced, and returns
  // its position. Errors: read_only, not_served, wait_timeout (it may still be taken), io_error (it
  // failed, and the daemon's log has the reason).
  Result<Position> request_checkpoint(std::chrono::milliseconds timeout);
  BookStatus status() const;
  // As status(), but cheap enough for every second: it does not scan the table of payment ids.
  BookActivity activity() const;
  // Takes over what dead processes left. Happens by itself when slots run out. Returns how many.
  Result<uint32_t> take_over_the_dead();

 private:
  struct Impl;
  explicit Book(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
  friend class Session;
  friend class LogReader;
  friend class LogFollower;
  friend struct BookAccess;  // of the daemon
};

}  // namespace casbook
