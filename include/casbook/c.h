// casbook for C99, and for what calls C. The C++ headers beside this one say what each call means.
// - A call returns 0 or a code; casbook_message() says more. No exception leaves it.
// - Zero a struct and set its `size`, of answers too: later releases append. An answer may be NULL.
// - A book and a lease are thread-safe; a session is one thread's at a time. Free in any order.
// - Amounts are minor units. Texts end with a zero. A directory that is NULL is /dev/shm.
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
enum { CASBOOK_BEST, CASBOOK_MEMORY, CASBOOK_QUORUM, CASBOOK_DURABLE };  // BEST: that the book has
enum { CASBOOK_DEBIT = 1, CASBOOK_CREDIT, CASBOOK_FOREVER = -1 };        // sides; a TTL without end
enum { CASBOOK_HAS_MIN = 1, CASBOOK_HAS_MAX = 2, CASBOOK_SET_LIMITS = 4, CASBOOK_SET_FROZEN = 8 };
enum { CASBOOK_HELD, CASBOOK_REVOKING, CASBOOK_IN_DOUBT, CASBOOK_ENDED };  // above: ended too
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
  int32_t posting, payment;  // which was the cause, or -1
} casbook_error;
typedef struct {  // 0: the default
  uint32_t size, mode;
  uint64_t accounts, payments, window_ms, leases, ledgers, sessions, records, holds;
} casbook_limits;
typedef struct {
  uint32_t size, flags, code, frozen;  // frozen: 1 debits, 2 credits, 3 both
  int64_t min_available, max_available;
} casbook_terms;
typedef struct {  // 0: the best level, 5000 ms, no condition. See casbook::ChangeOptions
  uint32_t size, level, timeout_ms, unused;
  uint64_t unchanged_since;
} casbook_change_options;
typedef struct {
  uint32_t size, flags, code, frozen, scale, closed;
  int64_t min_available, max_available;
  char id[48], ledger[24];
  char whole_id[136];  // If the ID has over 47 bytes, `id` is empty and the call needs this field.
} casbook_account_info;
typedef struct { uint32_t size, unused; int64_t available, held; uint64_t position; } casbook_funds;
typedef struct {
  uint32_t size, code, level, timeout_ms;  // to reach the level; 0: 5000
  const char *id, *reference;              // the idempotency key; a remittance line or NULL
  const casbook_posting* postings;
  const casbook_guard* guards;
  uint32_t posting_count, guard_count;
  uint64_t user_data[2];
} casbook_payment;
typedef struct {
  uint32_t size, replayed;
  uint64_t position, available_count;  // 0: a replay whose record has left the ring
  int64_t time_ms, available[8];       // per posting
  uint32_t moved_known, unused;        // 0: not a balancing payment, or its record was not found
  int64_t moved;                       // by a balancing payment, which may move 0
} casbook_receipt;
typedef struct {  // of one payment of a batch: a receipt if `code` is 0, otherwise an error
  uint32_t size, code, recorded, replayed;
  uint64_t position, available_count;
  int64_t time_ms, available[8];
  int32_t posting, unused;
  char message[208];
} casbook_result;
typedef struct {
  uint32_t size, refusal, kind, code;              // refusal: 0 where it was executed
  uint64_t position, posting_count, user_data[2];  // no postings: its record has left the ring
  int64_t time_ms;
  casbook_posting postings[8];
  char id[48], related[48], reference[144];
  uint64_t incarnation;                  // 0: it was not durable yet
  char whole_id[136], whole_related[136];  // over 40 bytes, `id` and `related` have only a digest
  char user[72];                           // the gateway's user who made it, or empty
  uint32_t flags, unused;  // as in casbook_request
  int64_t ttl_ms, asked;   // asked: a balancing payment's maximum, or a hold's new amount, or 0
} casbook_payment_info;
typedef struct {  // anything that is done under a payment ID: see <casbook/payment_request.h>
  uint32_t size, kind, flags, unused;
  const casbook_payment* payment;
  const char* related;    // the hold to capture, change or void, the payment to refund, or NULL
  int64_t ttl_ms;         // of a hold, or of a change, where 0 keeps the expiry
  const int64_t* amount;  // of a change (NULL keeps it) or of a refund (NULL: the rest)
  const casbook_payment_info* original;  // of a refund, or NULL
} casbook_request;
typedef struct {  // 0: no bound, the first page, 100 payments, 5000 ms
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
  uint32_t size, permits;   // 0: exclusive
  int64_t ttl_ms, wait_ms;  // 0: the book's lease.ttl or 5000; its lease.wait or none. -1: no wait
  const char* value;        // who holds it, or NULL
} casbook_claim;
typedef struct { uint32_t size, state; casbook_guard guard; int64_t remaining_ms; } casbook_grant;

const char* casbook_code_name(int code);
int casbook_code_retry(int code);   // when to send the same request again
const char* casbook_message(void);  // of this thread's last call that failed; valid until its next
int casbook_last_error(casbook_error*);
int casbook_parse_amount(const char* text, uint32_t scale, int64_t* amount);

int casbook_create(const char* name, const char* directory, const casbook_limits*, casbook_book**);
int casbook_attach(const char* name, const char* directory, casbook_book**);
int casbook_observe(const char* name, const char* directory, casbook_book**);  // read-only
int casbook_destroy(const char* name, const char* directory);
void casbook_detach(casbook_book*);
int casbook_session_open(casbook_book*, casbook_session**);
void casbook_session_close(casbook_session*);
int casbook_ledger_scale(casbook_book*, const char* ledger, uint32_t* scale);
int casbook_find_account(casbook_book*, const char* id, casbook_account*);
// Returns a handle for an account of another group, for retries: see <casbook/remote_account.h>.
int casbook_remote_account(const char* id, casbook_account*);
int casbook_route(casbook_book*, const char* id, uint32_t* slot, uint32_t* group, uint32_t* here);
int casbook_describe_account(casbook_book*, casbook_account, casbook_account_info*);
int casbook_balances(casbook_book*, const casbook_account*, uint32_t count, casbook_funds*);
int casbook_lookup(casbook_book*, const char* id, casbook_payment_info*);
int casbook_lookup_hold(casbook_book*, const char* id, casbook_hold_info*);
// These two fill up to `capacity` elements, and set `total` to the number that there are.
int casbook_list_accounts(casbook_book*, casbook_account_info*, uint32_t capacity, uint64_t* total);
int casbook_list_holds(casbook_book*, const casbook_account*,  // the open ones; NULL: all accounts
                       casbook_hold_info*, uint32_t capacity, uint64_t* total);
int casbook_history(casbook_book*, casbook_account, uint64_t from, uint32_t limit,
                    void (*each)(const casbook_payment_info*, void* context), void* context);
int casbook_history_array(casbook_book*, casbook_account, uint64_t from, uint32_t limit,
                          casbook_payment_info*, uint32_t capacity, uint64_t* total);
int casbook_find_payment(casbook_book*, const char* id, uint64_t position, uint32_t timeout_ms,
                         casbook_payment_info*);  // 0: the last one; 0: 5000
int casbook_statement(casbook_book*, casbook_account, const casbook_statement_query*,
                      casbook_payment_info*, uint32_t capacity,  // at least the limit plus 31
                      uint32_t* count, uint64_t* next);
int casbook_setting(casbook_book*, const char* key, char* value, uint32_t bytes);  // 232 suffice
int casbook_audit(casbook_book*);  // CASBOOK_DAMAGED: the message lists the problems
int casbook_position(casbook_book*, uint64_t* position);
int casbook_wait(casbook_book*, uint64_t position, uint32_t level, uint32_t timeout_ms);  // 0: poll
int casbook_confirm_read(casbook_book*, uint32_t timeout_ms, uint64_t* position);  // 0: 5000
int casbook_staleness(casbook_book*, int64_t* stale_ms);  // 0: this host is current
// The next six wait as this says, by default for the best level. CASBOOK_SET_* select a change.
int casbook_set_change_options(casbook_session*, const casbook_change_options*);
int casbook_open_ledger(casbook_session*, const char* name, uint32_t scale);
int casbook_open_account(casbook_session*, const char* id, const char* ledger, const casbook_terms*,
                         casbook_account*);
// Opens each account that it can, waits once for all of them, and returns the first error.
int casbook_open_accounts(casbook_session*, const char* const* ids, uint32_t count,
                          const char* ledger, const casbook_terms*);
int casbook_change_account(casbook_session*, casbook_account, const casbook_terms*);
int casbook_close_account(casbook_session*, casbook_account);
int casbook_reopen_account(casbook_session*, casbook_account);
int casbook_pay(casbook_session*, const casbook_payment*, casbook_receipt*);
int casbook_pay_linked(casbook_session*, const casbook_payment*, uint32_t count, casbook_receipt*);
// Each payment succeeds or fails separately. A return value of 0 does NOT mean that all were paid.
int casbook_pay_batch(casbook_session*, const casbook_payment*, uint32_t count, casbook_result*);
int casbook_hold(casbook_session*, int64_t ttl_ms, const casbook_payment*, casbook_receipt*);
int casbook_capture(casbook_session*, const char* hold, const casbook_payment*, casbook_receipt*);
int casbook_void(casbook_session*, const char* hold, uint32_t level, uint32_t timeout_ms);
int casbook_refund(casbook_session*, const char* of, const int64_t* amount,  // NULL: the rest
                   const casbook_payment_info* original, const casbook_payment*, casbook_receipt*);
int casbook_submit(casbook_session*, const casbook_request*, casbook_receipt*);
int casbook_submit_linked(casbook_session*, const casbook_request*, uint32_t count,
                          casbook_receipt*);
int casbook_lease_new(casbook_lease**);  // for one grant, which a thread of its own renews
int casbook_acquire(casbook_session*, casbook_lease*, const char* name, const casbook_claim*);
int casbook_lease_grant(casbook_lease*, casbook_grant*);  // ask anew for each payment
int casbook_release(casbook_lease*);                      // ends another thread's wait for it too
void casbook_lease_free(casbook_lease*);                  // releases it
#pragma GCC visibility pop  // NOLINTEND
#ifdef __cplusplus
}
#endif
