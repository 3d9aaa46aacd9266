// The client of <casbook/client.h> for C99. It is thread-safe, durable by default, and retries by
// itself. That header and the two that it includes describe the requests and answers.
//
// - Zero each struct that you pass and set its `size`, because later releases may add fields. In an
//   array, the first element's `size` applies to all. The library keeps none of your buffers.
// - A field that is 0 or NULL has its default. Strings are UTF-8 and end with a zero byte.
// - Durations are in milliseconds, and dates in milliseconds since 1970. A wait, a timeout and the
//   TTL of a hold may be CASBOOK_FOREVER.
// - An error is returned in a casbook_outcome. casbook_message() does not apply to this header.
#pragma once

#include <casbook/c.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)  // NOLINTBEGIN: the names and prototypes of C

typedef struct casbook_client casbook_client;
typedef struct casbook_held_lease casbook_held_lease;
typedef struct casbook_stop casbook_stop;

typedef struct {
  uint32_t size;
  uint32_t level;         // The default is CASBOOK_DURABLE, even if the book has no journal.
  int64_t timeout_ms;     // how long a request is retried; 30 s by default
  uint32_t queue;         // how many requests may be uncollected; 65,536 by default
  uint32_t sessions;      // 2 by default
  const char* directory;  // /dev/shm by default
} casbook_client_options;

// Requests.

// Set only one of the two fields. An amount is never rounded.
typedef struct {
  int64_t units;        // minor units, such as 250
  const char* decimal;  // major units, such as "2.50"
} casbook_money;

// Bounds of an account's available amount. NULL sets a minimum of zero, and no maximum. The decimal
// text "none" removes the minimum.
typedef struct {
  const casbook_money* min;
  const casbook_money* max;
} casbook_bounds;

// Names one grant of a lease. It may be passed to another process or client of the same book.
typedef struct {
  const char* lease;
  uint64_t token;
  uint32_t epoch;
  uint32_t unused;
} casbook_fence;

typedef struct {
  uint32_t size;
  uint32_t side;  // CASBOOK_DEBIT or CASBOOK_CREDIT
  const char* account;
  casbook_money amount;
  const char* ledger;  // if it differs from the transfer's
} casbook_leg;

// Any operation that has a payment ID, which is its idempotency key.
typedef struct {
  uint32_t size;
  uint32_t kind;  // CASBOOK_KIND_*
  const char* id;
  const char* ledger;
  const char* related;          // the hold, or the payment to refund
  int64_t ttl_ms;               // of a hold, or of its change, where 0 keeps the expiry
  const casbook_money* amount;  // of a change of a hold, or of a refund without postings
  const casbook_leg* postings;
  const casbook_fence* guards;
  uint32_t posting_count;
  uint32_t guard_count;
  const char* reference;
  uint32_t code;
  uint32_t flags;  // CASBOOK_KEEPS_HOLD, CASBOOK_BALANCES_* and CASBOOK_CLOSES_ACCOUNT
  uint64_t user_data[2];
  uint64_t original;  // the position of the payment to refund, if its ID was paid more than once
  const char* payer;  // the debited account, in a sharded deployment if there is no debit
} casbook_transfer;

// The types of requests, with the fields that they take. Those in brackets are optional.
enum {
  CASBOOK_TRANSFER = 1,     // transfers, which points to a single one
  CASBOOK_LINKED,           // transfers, transfer_count
  CASBOOK_OPEN_LEDGER,      // ledger, scale
  CASBOOK_OPEN_ACCOUNT,     // account, ledger, [bounds, code]
  CASBOOK_CHANGE_ACCOUNT,   // account, [bounds, code, frozen]
  CASBOOK_CLOSE_ACCOUNT,    // account
  CASBOOK_REOPEN_ACCOUNT,   // account
  CASBOOK_READ_ACCOUNT,     // account
  CASBOOK_READ_HOLD,        // id, [payer]
  CASBOOK_FIND_PAYMENT,     // id, [payer]
  CASBOOK_LIST_HOLDS,       // account, [cursor, count]
  CASBOOK_READ_STATEMENT,   // account, [cursor, count, from_ms, to_ms, newest_first]
  CASBOOK_FOLLOW_PAYMENTS,  // [cursor, count, accounts, account_count, wait_ms]
  CASBOOK_ACQUIRE_LEASE,    // name, [ttl_ms, wait_ms, permits, owner, value]
  CASBOOK_RELEASE_LEASE,    // lease
  CASBOOK_READ_SETTINGS     // no field
};

// A field that the type does not take must be 0.
typedef struct {
  uint32_t size;
  uint32_t type;
  int64_t timeout_ms;  // overrides the client's, for any type
  const casbook_transfer* transfers;
  uint32_t transfer_count;
  uint32_t scale;
  const char* ledger;
  const char* account;
  const casbook_bounds* bounds;  // By default, a new account cannot be overdrawn.
  const uint32_t* code;
  const uint32_t* frozen;  // 0 no, 1 debits, 2 credits, 3 both
  const char* id;
  const char* payer;
  const char* cursor;  // `next` of the previous page; a subscription's default is "now"
  uint32_t count;      // 100 by default
  uint32_t newest_first;
  int64_t from_ms;
  int64_t to_ms;
  const char* const* accounts;
  uint32_t account_count;
  uint32_t permits;  // 1 by default
  const char* name;
  int64_t ttl_ms;  // 5 s by default
  int64_t wait_ms;
  const casbook_held_lease* lease;
  const char* owner;  // re-enters a lease that it holds through this client; up to 256 bytes
  const char* value;  // describes the holder in `casbook lease list`; up to 64 bytes
} casbook_client_request;

// Answers. The library allocates the views and sets their `size`. A list is an array of pointers,
// so that its elements can grow. Amounts are in minor units, of a ledger with `scale` decimals. An
// optional number is NULL if it is absent, but a view's strings are never NULL.

typedef struct {
  uint32_t size;
  uint32_t scale;
  const char* id;
  const char* ledger;
  int64_t available;
  int64_t held;
  const int64_t* min_available;
  const int64_t* max_available;
  uint32_t code;
  uint32_t frozen;
  uint32_t closed;
  uint32_t unused;
  int64_t opened_ms;
} casbook_account_view;

typedef struct {
  uint32_t size;
  uint32_t scale;
  const char* id;
  const char* account;
  const char* ledger;
  uint32_t state;  // 1 open, 2 captured, 3 voided, 4 expired, 5 moved to another group
  uint32_t code;
  int64_t amount;  // the limit for all captures together
  int64_t captured;
  int64_t placed_ms;
  int64_t ended_ms;             // 0 while it is open
  const int64_t* remaining_ms;  // absent if it has ended or never expires
} casbook_hold_view;

typedef struct {
  uint32_t size;
  uint32_t scale;
  const char* account;
  const char* ledger;
  uint32_t side;
  uint32_t unused;
  int64_t amount;
  const int64_t* refunded;  // only from CASBOOK_FIND_PAYMENT, while the book keeps that sum
} casbook_posting_view;

// What a payment has done to one account, and the account's balances afterwards.
typedef struct {
  uint32_t size;
  uint32_t scale;
  const char* account;
  int64_t change;  // of the available amount
  int64_t held_change;
  int64_t available;
  const int64_t* held;  // absent only if the host cannot read it
} casbook_effect_view;

typedef struct {
  uint32_t size;
  uint32_t refusal;  // 0 if it was executed. Only CASBOOK_FIND_PAYMENT returns refusals.
  const char* id;
  uint64_t position;
  int64_t time_ms;
  uint32_t item;           // In a subscription, the position and this number identify an event.
  uint32_t posting_count;  // If the host no longer has the record, this and the rest are not set.
  const casbook_posting_view* const* postings;
  uint32_t kind;
  uint32_t code;
  const char* related;
  const char* reference;
  uint64_t user_data[2];
  const char* user;                           // of the gateway
  const char* counterparty;                   // in another group of a sharded deployment
  const casbook_effect_view* const* effects;  // on the accounts of a statement or subscription
  uint32_t effect_count;
  uint32_t unused;
} casbook_payment_view;

typedef struct {
  uint32_t size;
  uint32_t unused;
  const char* key;
  const char* value;
} casbook_setting_view;

// The resolutions. A request is also unresolved if its structs cannot be read, or if there is no
// memory for its answer.
enum {
  CASBOOK_UNRESOLVED,  // It may have taken effect, or may yet. See `must_retry`.
  CASBOOK_PAID,        // It was carried out, and that has reached the client's level.
  CASBOOK_DECLINED     // It was refused, and has moved no money.
};

// casbook_client_submit() returns this instead of a code if the request has not ended yet.
enum { CASBOOK_PENDING = -1 };

// How a request has ended. It may be moved by copying the struct.
typedef struct casbook_outcome {
  uint32_t size;
  uint32_t resolution;
  uint64_t tag;  // of a submitted request
  int32_t code;  // what the call returns; CASBOOK_OK if it is paid

  // These describe a single paid transfer, and the first three also a recorded refusal.
  uint32_t replayed;
  uint64_t position;
  int64_t time_ms;
  int64_t moved;   // by a balancing payment whose record was found, or -1
  uint32_t scale;  // of `moved`

  // These describe an error. See casbook::Error.
  uint32_t recorded;
  int32_t posting;  // the index of the posting at fault, or -1
  int32_t payment;  // the index of the linked transfer at fault, or -1
  int32_t error_number;
  char message[512];

  // These hold any other answer, until casbook_outcome_free().
  uint32_t count;                               // the length of one of the next three lists
  const struct casbook_outcome* const* linked;  // one for each linked transfer
  const casbook_hold_view* const* holds;        // CASBOOK_READ_HOLD returns one.
  const casbook_payment_view* const* payments;  // CASBOOK_FIND_PAYMENT returns one.
  const char* next;                             // the next page's cursor, or NULL after the last
  const casbook_account_view* account;
  const casbook_held_lease* lease;
  const casbook_fence* fence;  // of `lease`, for the guards of a transfer
  void* storage;               // for the library's own use

  // 1 if the request must be sent again later, with the same ID. An unresolved request with 0 needs
  // a person or another client, as after a conflict. It does not apply to an opening.
  uint32_t must_retry;
  uint32_t setting_count;
  const casbook_setting_view* const* settings;  // sorted by key, until casbook_outcome_free()
} casbook_outcome;

// Opens a book of this host by its name, or any book by the URL of its gateways. It blocks for up
// to 5 s, and returns CASBOOK_OK or a code. If it fails, it sets the client pointer to NULL and
// describes the error in the outcome. The options and the outcome may be NULL.
int casbook_client_open(const char* book, const casbook_client_options*, casbook_client**,
                        casbook_outcome*);
// Cancels all open and later requests, and releases the leases. It can block for a few seconds.
// Other threads may be using the client, and outcomes can still be collected.
void casbook_client_close(casbook_client*);
// Closes and frees a client, which may be NULL. No other thread may be using it. The outcomes that
// it has returned remain valid.
void casbook_client_free(casbook_client*);

// Blocks until the request has ended, overwrites the outcome, and returns its code. Only the
// resolution tells whether an error is a decline. The stop may be NULL. If the outcome is NULL or
// has a wrong size, this function and the next two do nothing and return bad_argument.
int casbook_client_call(casbook_client*, const casbook_client_request*, const casbook_stop*,
                        casbook_outcome*);
// Starts a request without blocking. If it returns CASBOOK_PENDING, casbook_client_collect()
// returns the outcome exactly once. Otherwise the request has ended as in casbook_client_call().
int casbook_client_submit(casbook_client*, const casbook_client_request*, uint64_t tag,
                          casbook_outcome*);
// Fills up to `capacity` outcomes of submitted requests, and sets `count` to their number. If there
// is none, it waits up to `wait_ms` for one. It returns CASBOOK_OK, bad_argument or no_memory.
// After an error, `count` is 0 and all outcomes can still be collected.
int casbook_client_collect(casbook_client*, int64_t wait_ms, casbook_outcome*, uint32_t capacity,
                           uint32_t* count);
// Returns a descriptor that is readable while there is something to collect, and once the client is
// closed. Only poll it. It stays open until the client is freed.
int casbook_client_descriptor(const casbook_client*);
// Ends the submitted requests that have this tag, as unresolved with wait_cancelled.
void casbook_client_cancel(casbook_client*, uint64_t tag);

// Frees the answer in an outcome, and clears its pointers. The client releases a lease in it
// shortly afterwards. An error and a single transfer need no such call, but it does no harm.
void casbook_outcome_free(casbook_outcome*);

// Returns CASBOOK_HELD, CASBOOK_REVOKING, CASBOOK_IN_DOUBT, or at least CASBOOK_ENDED. It also gets
// the time that is left, unless that pointer is NULL. It is thread-safe and never blocks.
int casbook_held_lease_state(const casbook_held_lease*, int64_t* remaining_ms);
// Blocks until the lease is being revoked or has ended, also by a release, and then returns 1.
// Returns 0 if the wait is over first, or if the stop is requested. The stop may be NULL. Do not
// free the lease's outcome meanwhile.
int casbook_held_lease_wait_for_loss(const casbook_held_lease*, int64_t wait_ms,
                                     const casbook_stop*);
// Works like casbook_client_submit(), for a request that is paid when the previous function would
// return 1. It has no timeout, and a full queue does not refuse it.
int casbook_client_submit_loss_wait(casbook_client*, const casbook_held_lease*, uint64_t tag,
                                    casbook_outcome*);

// Returns an object with which another thread cancels blocking calls, or NULL without memory.
casbook_stop* casbook_stop_new(void);
// Ends the present and later calls that use this stop, as unresolved with wait_cancelled. It is
// thread-safe, but a signal handler must not call it.
void casbook_stop_request(casbook_stop*);
// Frees a stop, which may be NULL, once no call is using it.
void casbook_stop_free(casbook_stop*);

#pragma GCC visibility pop  // NOLINTEND
#ifdef __cplusplus
}
#endif
