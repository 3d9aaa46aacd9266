// The interface of casbook for C99, and for other languages that can call C. These rules apply
// unless the comment of a function says otherwise:
//
// - A function that returns int returns CASBOOK_OK or an error code, and throws no exception. The
//   comments name codes in lower case, and <casbook/result.h> describes them. Any call can fail
//   with bad_argument or no_memory, and a call on a book also with book_moved or forked. A call on
//   a session can fail with the errors that <casbook/session.h> lists for all calls.
// - Zero every input and output struct and set its `size`, because later releases may add fields.
//   In an array, the first element's `size` applies to all elements. Pass NULL for a receipt or
//   another single output struct that you do not need. The library keeps none of your buffers.
// - Books and leases are thread-safe. A session serves one thread at a time, and refuses a
//   concurrent call with session_busy. Free them in any order, once no call is using them.
// - A read blocks only while this host rebuilds a book that lacks the caller's last write. It fails
//   with wait_timeout after 5 s.
// - A write blocks until it has reached its level, and fails with level_unavailable if the book
//   cannot provide that level. After outcome_unknown or undone, send the same request again. A
//   write also blocks during a resize, or while it is forwarded to the leader.
// - Amounts are in minor units. Durations are in milliseconds, and dates in milliseconds since
//   1970. Strings end with a zero byte. A NULL directory means /dev/shm.
#pragma once
#include <stdint.h>
#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)  // NOLINTBEGIN: the names and prototypes of C
                                      // clang-format off
enum {
  CASBOOK_OK=0, CASBOOK_BAD_ARGUMENT=10, CASBOOK_QUARANTINED=20, CASBOOK_BOOK_CLOSED=21,
  CASBOOK_NOT_LEADER=22, CASBOOK_SLOT_MOVED=23, CASBOOK_SLOT_MOVING=24, CASBOOK_PAYEE_MISSING=68,
  CASBOOK_NOT_ADMITTED=25, CASBOOK_PAYMENT_CONFLICT=31, CASBOOK_PAYMENT_TOO_OLD=40,
  CASBOOK_PAYMENT_FROM_FUTURE=41, CASBOOK_LEASE_MISSING=50, CASBOOK_LEASE_SUPERSEDED=51,
  CASBOOK_ACCOUNT_MISSING=60, CASBOOK_LEDGER_MISMATCH=61, CASBOOK_ACCOUNT_CLOSED=62,
  CASBOOK_ACCOUNT_FROZEN=63, CASBOOK_HOLD_MISSING=64, CASBOOK_HOLD_ENDED=65,
  CASBOOK_HOLD_EXCEEDED=66, CASBOOK_REFUND_EXCEEDED=67, CASBOOK_AMOUNT_OVERFLOW=70,
  CASBOOK_INSUFFICIENT_AVAILABLE=80, CASBOOK_CEILING_EXCEEDED=81, CASBOOK_LINKED_REFUSED=82,
  CASBOOK_PAYMENT_WINDOW_FULL=100, CASBOOK_BACKPRESSURE=101, CASBOOK_BOOK_FULL=102,
  CASBOOK_LEASE_HELD=120, CASBOOK_LEASE_EXPIRED=121, CASBOOK_WAIT_TIMEOUT=122,
  CASBOOK_WAIT_CANCELLED=123, CASBOOK_LEASE_DEADLOCK=124, CASBOOK_ACCOUNT_EXISTS=130,
  CASBOOK_LEDGER_EXISTS=131, CASBOOK_LEDGER_MISSING=132, CASBOOK_ACCOUNT_NOT_EMPTY=133,
  CASBOOK_SETTING_MISSING=137, CASBOOK_SETTINGS_CHANGED=138, CASBOOK_QUOTA_EXCEEDED=139,
  CASBOOK_PAYMENT_MISSING=140, CASBOOK_ACCOUNT_CHANGED=141, CASBOOK_GROUP_UNAVAILABLE=26,
  CASBOOK_SESSION_BUSY=221, CASBOOK_OVERRUN=150, CASBOOK_UNDONE=151, CASBOOK_OUTCOME_UNKNOWN=152,
  CASBOOK_LEVEL_UNAVAILABLE=153, CASBOOK_PAST_MISSING=154, CASBOOK_BOOK_MISSING=200,
  CASBOOK_BOOK_EXISTS=201, CASBOOK_FOREIGN_FILE=202, CASBOOK_FORMAT_OLDER=203,
  CASBOOK_FORMAT_NEWER=204, CASBOOK_TRUNCATED=205, CASBOOK_DAMAGED=206, CASBOOK_NO_MEMORY=207,
  CASBOOK_NO_PERMISSION=208, CASBOOK_IO_ERROR=209, CASBOOK_ATTACHMENTS_FULL=210,
  CASBOOK_SESSIONS_FULL=211, CASBOOK_FORKED=212, CASBOOK_READ_ONLY=213, CASBOOK_FOLLOWERS_FULL=214,
  CASBOOK_NO_SPACE=215, CASBOOK_ALREADY_SERVED=216, CASBOOK_FOREIGN_JOURNAL=217,
  CASBOOK_NOT_SERVED=218, CASBOOK_BOOK_MOVED=219, CASBOOK_FILE_EXISTS=220 };
enum { CASBOOK_RETRY_NOW, CASBOOK_RETRY_AFTER_CHANGE, CASBOOK_RETRY_NEVER };
// Levels. CASBOOK_BEST is CASBOOK_DURABLE if the book has a journal, otherwise CASBOOK_MEMORY.
enum { CASBOOK_BEST, CASBOOK_MEMORY, CASBOOK_DURABLE = 3 };
// The sides of a posting, and the TTL of a hold or lease that never expires.
enum { CASBOOK_DEBIT = 1, CASBOOK_CREDIT, CASBOOK_FOREVER = -1 };
// An account's minimum is zero, unless it has CASBOOK_HAS_MIN or CASBOOK_NO_MIN.
enum { CASBOOK_HAS_MIN = 1, CASBOOK_HAS_MAX = 2, CASBOOK_SET_LIMITS = 4, CASBOOK_SET_FROZEN = 8,
       CASBOOK_NO_MIN = 16 };
// The states of a lease. Every value of CASBOOK_ENDED or more means that it has ended.
enum { CASBOOK_HELD, CASBOOK_REVOKING, CASBOOK_IN_DOUBT, CASBOOK_ENDED };
enum { CASBOOK_KIND_PAYMENT, CASBOOK_KIND_CAPTURE, CASBOOK_KIND_REFUND, CASBOOK_KIND_HOLD,
       CASBOOK_KIND_HOLD_VOID, CASBOOK_KIND_HOLD_EXPIRY, CASBOOK_KIND_HOLD_CHANGE,
       CASBOOK_KIND_HOLD_MOVE };
enum { CASBOOK_KEEPS_HOLD = 1, CASBOOK_BALANCES_DEBIT = 2, CASBOOK_BALANCES_CREDIT = 4,
       CASBOOK_CLOSES_ACCOUNT = 8 };  // the flags of a request and of its record

typedef struct casbook_book casbook_book;
typedef struct casbook_session casbook_session;
typedef struct casbook_lease casbook_lease;
typedef struct { uint32_t index, ledger; } casbook_account;  // valid in the book that gave it
typedef struct { uint64_t place, token; } casbook_guard;
typedef struct { casbook_account account; uint64_t side; int64_t amount; } casbook_posting;
typedef struct {
  uint32_t size, code, recorded, replayed;
  uint64_t position;
  int32_t posting, payment;  // the indexes of the posting and payment at fault, or -1
} casbook_error;
typedef struct {  // A field that is 0 gets its default from casbook::CreateOptions.
  uint32_t size, mode;
  uint64_t accounts, payments, leases, ledgers, sessions, records, holds;
} casbook_limits;
typedef struct {
  uint32_t size, flags, code, frozen;  // frozen: 1 debits, 2 credits, 3 both
  int64_t min_available, max_available;
} casbook_terms;
typedef struct {  // See casbook::ChangeOptions. Zeros mean the best level, 5 s, no condition.
  uint32_t size, level, timeout_ms, unused;
  uint64_t unchanged_since;
} casbook_change_options;
typedef struct {
  uint32_t size, flags, code, frozen, scale, closed;
  int64_t min_available, max_available;
  char id[48], ledger[24];
  char whole_id[136];  // If the ID has over 47 bytes, `id` is empty.
} casbook_account_info;
typedef struct { uint32_t size, unused; int64_t available, held; uint64_t position; } casbook_funds;
typedef struct {
  uint32_t size, code, level, timeout_ms;  // a timeout of 0 means 5 s
  const char *id, *reference;              // the idempotency key; a remittance line or NULL
  const casbook_posting* postings;
  const casbook_guard* guards;
  uint32_t posting_count, guard_count;
  uint64_t user_data[2];
} casbook_payment;
typedef struct {
  uint32_t size, replayed;
  uint64_t position, available_count;  // the count is 0 in a replay whose record left the ring
  int64_t time_ms, available[8];       // per posting
  uint32_t moved_known, unused;        // set for a balancing payment whose record was found
  int64_t moved;                       // the amount of that balancing payment, which may be 0
} casbook_receipt;
typedef struct {  // The result of one payment in a batch: a receipt if `code` is 0, or an error.
  uint32_t size, code, recorded, replayed;
  uint64_t position, available_count;
  int64_t time_ms, available[8];
  int32_t posting, unused;
  char message[208];
} casbook_result;
typedef struct {
  uint32_t size, refusal, kind, code;              // refusal is 0 if it was executed
  uint64_t position, posting_count, user_data[2];  // the count is 0 if the record left the ring
  int64_t time_ms;
  casbook_posting postings[8];
  char id[48], related[48], reference[144];
  uint64_t incarnation;                    // 0 if the payment was not durable yet
  char whole_id[136], whole_related[136];  // over 40 bytes, `id` and `related` have only a digest
  char user[72];                           // the gateway's user who made it, or empty
  uint32_t flags, unused;  // as in casbook_request
  int64_t ttl_ms, asked;   // asked: a balancing payment's maximum, or a hold's new amount, or 0
  char counterparty[136];  // the account in another group of a sharded deployment, or empty
  // A history or statement sets these for its account. `held` is -1 if this host cannot tell it.
  int64_t change, held_change, available, held;
  char remote_accounts[8][72];  // per posting, the ID of an account in another group, or empty
} casbook_payment_info;
typedef struct {  // Any operation that has a payment ID. See <casbook/payment_request.h>.
  uint32_t size, kind, flags, unused;
  const casbook_payment* payment;
  const char* related;    // the hold to capture, change or void, the payment to refund, or NULL
  int64_t ttl_ms;         // of a hold, or of a change, where 0 keeps the expiry
  const int64_t* amount;  // of a change (NULL keeps it) or of a refund (NULL: the rest)
  const casbook_payment_info* original;  // of a refund, or NULL
} casbook_request;
typedef struct {  // Zeros mean all dates, oldest first, the first page, 100 payments and 5 s.
  uint32_t size, newest_first, limit, timeout_ms;
  int64_t from_ms, to_ms;
  uint64_t cursor;
} casbook_statement_query;
typedef struct {
  uint32_t size, state;  // 1 open, 2 captured, 3 voided, 4 expired
  casbook_account account;
  int64_t amount, captured;
  uint64_t placed, ended;
  int64_t held, remaining_ms;  // remaining_ms: 0 if it is due or has ended, or CASBOOK_FOREVER
  char id[136];
} casbook_hold_info;
typedef struct {
  uint32_t size, permits;  // the number of holders allowed; 0 or 1 makes it exclusive
  // Zeros select the settings lease.ttl and lease.wait, which default to 5 s and no wait. The TTL
  // may be CASBOOK_FOREVER. A wait of -1 means a single attempt.
  int64_t ttl_ms, wait_ms;
  const char* value;  // a description of the holder, or NULL
} casbook_claim;
typedef struct { uint32_t size, state; casbook_guard guard; int64_t remaining_ms; } casbook_grant;

// Returns a static string such as "account_frozen". It is "ok" for 0, and "unknown" for a number
// that is not a code.
const char* casbook_code_name(int code);
// Returns the CASBOOK_RETRY_* value that says when to send the same request again after `code`.
int casbook_code_retry(int code);
// Returns 1 if a retry loop should continue, as during a restart or an election, and otherwise 0.
int casbook_code_is_transient(int code);
// Returns 1 if `code` proves that no attempt of the request was or will be executed, and otherwise 0.
// With payment_conflict, a different request may have been executed under the same ID.
int casbook_code_settles(int code);
// Returns the message of this thread's last failed call, or "". Its next failure overwrites it.
const char* casbook_message(void);
// Gets the details of this thread's last failed call. A successful call does not clear them.
int casbook_last_error(casbook_error*);
// Converts a decimal number, which may be zero or negative, to minor units: "12.3" is 1230 at scale
// 2. Fails with bad_argument rather than round or overflow.
int casbook_parse_amount(const char* text, uint32_t scale, int64_t* amount);

// Creates a book and attaches it. NULL limits select the defaults. This function and the next two
// set the book pointer to NULL if they fail. Errors: book_exists, no_permission, io_error.
int casbook_create(const char* name, const char* directory, const casbook_limits*, casbook_book**);
// Attaches an existing book for reading and writing. A forked child must attach it again.
// Errors: book_missing, no_permission, attachments_full, foreign_file, format_older, format_newer,
// truncated, damaged, io_error.
int casbook_attach(const char* name, const char* directory, casbook_book**);
// Works like casbook_attach(), but maps the book read-only.
int casbook_observe(const char* name, const char* directory, casbook_book**);
// Stops all commits to a book and removes its shared-memory file, even if processes are attached.
// Errors: book_missing, no_permission, already_served (stop the daemon first).
int casbook_destroy(const char* name, const char* directory);
// Frees a book pointer, which may be NULL. Its sessions and leases remain usable.
void casbook_detach(casbook_book*);
// Opens a session, which a thread needs in order to write. Sets the pointer to NULL if it fails.
// Errors: sessions_full, read_only.
int casbook_session_open(casbook_book*, casbook_session**);
// Frees a session, which may be NULL. The leases that it acquired stay held.
void casbook_session_close(casbook_session*);

// Gets a ledger's number of decimals. Blocks like casbook_find_account(). Errors: ledger_missing.
int casbook_ledger_scale(casbook_book*, const char* ledger, uint32_t* scale);
// Gets the handle of an account. In a cluster it blocks for up to 5 s until the account's opening
// is durable, and a follower catches up before it reports an account as missing.
// Errors: account_missing, outcome_unknown.
int casbook_find_account(casbook_book*, const char* id, casbook_account*);
// Makes a handle with which to retry a payment whose account is in another group. Such a payment
// never moves money. See <casbook/remote_account.h>. The output must not be NULL.
int casbook_remote_account(const char* id, casbook_account*);
// Gets the slot of an account ID, the group that owns the slot (0 without sharding), and whether
// that is this book's group. The account need not exist. Each output may be NULL.
int casbook_route(casbook_book*, const char* id, uint32_t* slot, uint32_t* group, uint32_t* here);
// Gets an account's ID, ledger, limits and state. Errors: account_missing.
int casbook_describe_account(casbook_book*, casbook_account, casbook_account_info*);
// Gets the balances of `count` accounts, at least one, as of a single position. They can include
// payments that are not durable yet. Errors: account_missing, slot_moved.
int casbook_balances(casbook_book*, const casbook_account*, uint32_t count, casbook_funds*);
// Gets the payment or the recorded refusal that has this ID, so check `refusal` after a success.
// Errors: payment_missing if the book does not have the ID.
int casbook_lookup(casbook_book*, const char* id, casbook_payment_info*);
// Gets a hold that is open or has ended. Errors: hold_missing.
int casbook_lookup_hold(casbook_book*, const char* id, casbook_hold_info*);
// Lists the accounts that this book serves. Fills up to `capacity` elements, and sets `total` to
// the number found. The array may be NULL if `capacity` is 0. Errors: overrun (try again).
int casbook_list_accounts(casbook_book*, casbook_account_info*, uint32_t capacity, uint64_t* total);
// Lists the open holds of an account, or of all accounts if it is NULL, oldest first. Fills the
// array like casbook_list_accounts().
int casbook_list_holds(casbook_book*, const casbook_account*,
                       casbook_hold_info*, uint32_t capacity, uint64_t* total);
// Calls `each` in this thread for an account's first `limit` payments from the position `from`,
// oldest first. The struct is valid only during that call. Blocks for up to 5 s while the daemon
// reads payments that have left the record ring. Errors: overrun if they are unavailable.
int casbook_history(casbook_book*, casbook_account, uint64_t from, uint32_t limit,
                    void (*each)(const casbook_payment_info*, void* context), void* context);
// Works like casbook_history(), but fills an array like casbook_list_accounts().
int casbook_history_array(casbook_book*, casbook_account, uint64_t from, uint32_t limit,
                          casbook_payment_info*, uint32_t capacity, uint64_t* total);
// Gets a payment of any age from this host's daemon. A position of 0 selects the ID's last use, but
// prefers an executed payment to a later refusal. Blocks for up to the timeout (0 means 5 s).
// Errors: payment_missing, not_served, wait_timeout, past_missing.
int casbook_find_payment(casbook_book*, const char* id, uint64_t position, uint32_t timeout_ms,
                         casbook_payment_info*);
// Gets one page of an account's durable payments from this host's daemon, and blocks for up to the
// query's timeout. The limit is at most 1000. `capacity` must be at least the limit plus 31,
// because a page does not split linked payments. Sets `count` to the page's length, and `next` to
// the next page's cursor, or to 0 at the end. Errors: not_served, wait_timeout, past_missing.
int casbook_statement(casbook_book*, casbook_account, const casbook_statement_query*,
                      casbook_payment_info*, uint32_t capacity,
                      uint32_t* count, uint64_t* next);
// Copies the value of a setting into a buffer of `bytes` bytes. 232 bytes are always enough.
// Errors: setting_missing, bad_argument if the buffer is too small.
int casbook_setting(casbook_book*, const char* key, char* value, uint32_t bytes);
// Checks that each ledger sums to zero and that the records in the ring are consistent. Writers may
// continue. Errors: damaged (the message lists the problems), overrun (try again).
int casbook_audit(casbook_book*);
// Gets the position of the last commit, which may not be durable yet.
int casbook_position(casbook_book*, uint64_t* position);
// Blocks until a position has reached a level. With a timeout of 0 it checks without blocking.
// Errors: outcome_unknown (not reached in time), undone (rolled back), level_unavailable.
int casbook_wait(casbook_book*, uint64_t position, uint32_t level, uint32_t timeout_ms);
// Blocks until this host has applied all that its cluster has acknowledged, so that later reads are
// linearizable, and gets that position unless `position` is NULL. A timeout of 0 means 5 s.
// Errors: not_leader, wait_timeout, level_unavailable, read_only.
int casbook_confirm_read(casbook_book*, uint32_t timeout_ms, uint64_t* position);
// Gets how far out of date this host's reads may be. It is 0 if the host is current or not in a
// cluster.
int casbook_staleness(casbook_book*, int64_t* stale_ms);

// Sets the level, timeout and condition for all of this session's later calls of the next six
// functions. NULL restores the defaults. If the condition fails, a change returns account_changed.
// This function does not detect a concurrent call on the session.
int casbook_set_change_options(casbook_session*, const casbook_change_options*);
// Opens a ledger with a name of 1 to 16 bytes and 0 to 18 decimals. It is safe to repeat.
// Errors: ledger_exists if the ledger has another scale, book_full.
int casbook_open_ledger(casbook_session*, const char* name, uint32_t scale);
// Opens an account and gets its handle. It is safe to repeat. The terms may be NULL. Each limit
// needs its CASBOOK_HAS_* flag, and an account without a minimum can be overdrawn. `frozen` must be
// 0. Errors: account_exists if the account has other properties, ledger_missing, book_full.
int casbook_open_account(casbook_session*, const char* id, const char* ledger, const casbook_terms*,
                         casbook_account*);
// Opens `count` accounts with the same terms, waits once for the level, and returns the first
// error. Each succeeds or fails separately, but a malformed ID prevents all of them.
int casbook_open_accounts(casbook_session*, const char* const* ids, uint32_t count,
                          const char* ledger, const casbook_terms*);
// Replaces both limits if the terms have CASBOOK_SET_LIMITS, and the frozen sides if they have
// CASBOOK_SET_FROZEN. At least one of these flags is required. The account's code does not change.
// Errors: account_missing, account_closed.
int casbook_change_account(casbook_session*, casbook_account, const casbook_terms*);
// Closes an account that has no available or held money. Succeeds if it is already closed.
// Errors: account_missing, account_not_empty.
int casbook_close_account(casbook_session*, casbook_account);
// Reopens an account with its former terms. Succeeds if it is open. Errors: account_missing.
int casbook_reopen_account(casbook_session*, casbook_account);

// Executes a payment atomically. It has 2 to 8 postings that balance in each ledger, and up to 4
// guards. A retry gets the first receipt or recorded refusal with
// `replayed` set, and different content under the same ID fails with payment_conflict.
// Session::pay() lists the refusals. The functions below that take a payment can return them too,
// and treat its ID, guards, level and timeout in the same way.
int casbook_pay(casbook_session*, const casbook_payment*, casbook_receipt*);
// Executes 1 to 32 payments, with up to 64 postings in total, either all or none. Fills `count`
// receipts, and uses the highest level and the longest timeout of the payments. After a refusal,
// casbook_last_error() has the index of the payment that caused it.
int casbook_pay_linked(casbook_session*, const casbook_payment*, uint32_t count, casbook_receipt*);
// Executes up to 65,536 payments in order, and waits once, with the highest level and the longest
// timeout among them. Each succeeds or fails separately, so a return value of 0 does NOT mean that
// all were paid: check the `code` of all `count` results. If the call fails, ignore the results.
int casbook_pay_batch(casbook_session*, const casbook_payment*, uint32_t count, casbook_result*);
// Moves the payment's single debit from available to held, until the hold is captured or voided or
// its TTL expires. The TTL is 1 ms to 100 years, or CASBOOK_FOREVER. The payment's ID becomes the
// hold's ID. Errors: book_full.
int casbook_hold(casbook_session*, int64_t ttl_ms, const casbook_payment*, casbook_receipt*);
// Executes a payment from a hold, and makes the rest of the hold available. The payment must debit
// the hold's account by at most the held amount. Errors: hold_missing, hold_ended, hold_exceeded.
int casbook_capture(casbook_session*, const char* hold, const casbook_payment*, casbook_receipt*);
// Ends a hold and makes its money available. Succeeds if the hold was already voided or has
// expired. A timeout of 0 means 5 s. Errors: hold_missing, hold_ended if it was captured.
int casbook_void(casbook_session*, const char* hold, uint32_t level, uint32_t timeout_ms);
// Refunds the payment or capture whose ID is `of`. A refund between two accounts needs no postings:
// it then moves `amount`, or all that remains if that is NULL. `original` is NULL, or the unchanged
// result of an earlier lookup. Without it, the call may block while the daemon searches.
// Errors: payment_missing or overrun (pass `original`), refund_exceeded, book_full.
int casbook_refund(casbook_session*, const char* of, const int64_t* amount,
                   const casbook_payment_info* original, const casbook_payment*, casbook_receipt*);
// Executes a request of any kind except a hold's expiry or move. <casbook/payment_request.h>
// describes the effects and errors of each kind and flag.
int casbook_submit(casbook_session*, const casbook_request*, casbook_receipt*);
// Works like casbook_pay_linked() for requests. A request cannot refer to another in its list.
int casbook_submit_linked(casbook_session*, const casbook_request*, uint32_t count,
                          casbook_receipt*);

// Allocates a lease object, which can be acquired only once. Free it with casbook_lease_free().
int casbook_lease_new(casbook_lease**);
// Acquires the lease `name` for this process, and renews it in the background, with one thread for
// all leases. A NULL claim selects the defaults. Blocks for up to the claim's wait, and then for up to
// 5 s until the grant has reached the best level. Errors: lease_held, wait_timeout, wait_cancelled,
// lease_expired, book_full, sessions_full.
int casbook_acquire(casbook_session*, casbook_lease*, const char* name, const casbook_claim*);
// Gets a lease's state, guard and remaining time, also after it has ended. Call this for each
// payment, because a resize invalidates earlier guards. Errors: lease_missing if never acquired.
int casbook_lease_grant(casbook_lease*, casbook_grant*);
// Stops renewing a lease and releases it, without waiting for a level. If it is not acquired yet, a
// running or later casbook_acquire() fails with wait_cancelled.
// Errors: lease_missing or lease_superseded if the lease was already released or lost.
int casbook_release(casbook_lease*);
// Releases the lease, ignoring errors, and frees the object, which may be NULL. In a forked child
// it releases nothing.
void casbook_lease_free(casbook_lease*);
#pragma GCC visibility pop  // NOLINTEND
#ifdef __cplusplus
}
#endif
