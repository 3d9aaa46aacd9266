// c_driver BOOK DIRECTORY [observe]: makes the calls of <casbook/c.h> that run() lists.
// tests/matrix/drivers.py describes the input and the output.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <casbook/c.h>

enum { kWordBytes = 256, kListMax = 16, kPageLines = 7, kLeasesMax = 16 };

typedef struct {
  char id[kWordBytes];
  char related[kWordBytes];
  char reference[kWordBytes];
  int64_t amount;
  casbook_guard guard;
  casbook_posting postings[kListMax];
  casbook_payment payment;
  casbook_payment_info original;
} Member;

static casbook_book* book;
static casbook_session* session;  // NULL if the book is only observed
static casbook_lease* leases[kLeasesMax];
static uint32_t level = CASBOOK_BEST;
static uint32_t timeout_ms = 60000;
static casbook_payment_info saved_original;  // for the next request, unless its size is 0

static void close_book(void);

static char* read_word(char* word) {
  if (!fgets(word, kWordBytes, stdin)) {
    close_book();
    exit(0);
  }
  word[strcspn(word, "\n")] = 0;
  return word;
}

static int64_t read_number(void) {
  char word[kWordBytes];
  return strtoll(read_word(word), nullptr, 10);
}

// Reads an account's ID, or a handle as put_handle() prints it.
static int read_account(casbook_account* account) {
  char word[kWordBytes];
  if (*read_word(word) == '#') {
    char* rest = nullptr;
    account->index = (uint32_t)strtoul(word + 1, &rest, 10);
    account->ledger = (uint32_t)strtoul(rest, nullptr, 10);
    return 0;
  }
  const int error = casbook_find_account(book, word, account);
  uint32_t is_here = 1;
  if (error == CASBOOK_ACCOUNT_MISSING) casbook_route(book, word, nullptr, nullptr, &is_here);
  // A retry has to reach the book even if one of its accounts is in another group by now.
  return is_here ? error : casbook_remote_account(word, account);
}

static void put_number(const char* name, int64_t value) { printf("%s=%" PRId64 "\t", name, value); }

static void put_text(const char* name, const char* value) { printf("%s=%s\t", name, value); }

static void put_handle(casbook_account account) {
  printf("handle=#%" PRIu32 " %" PRIu32 "\t", account.index, account.ledger);
}

static void put_account(casbook_account account) {
  casbook_account_info info = {.size = sizeof info};
  if (casbook_describe_account(book, account, &info)) abort();
  put_text("account", info.whole_id);
}

static void put_payment(const casbook_payment_info* info) {
  put_text("id", info->whole_id);
  put_text("outcome", info->refusal ? casbook_code_name((int)info->refusal) : "executed");
  put_number("position", (int64_t)info->position);
  put_number("kind", info->kind);
  put_text("related", info->whole_related);
  put_text("reference", info->reference);
  put_number("code", info->code);
  put_number("time_ms", info->time_ms);
  put_text("user", info->user);
  put_number("flags", info->flags);
  put_number("asked", info->asked);
  put_number("ttl_ms", info->ttl_ms);
  for (uint64_t i = 0; i < info->posting_count; ++i) {
    const casbook_posting* posting = &info->postings[i];
    if (*info->remote_accounts[i]) {
      put_text("account", info->remote_accounts[i]);
    } else {
      put_account(posting->account);
    }
    put_number("amount", posting->side == CASBOOK_DEBIT ? -posting->amount : posting->amount);
  }
}

// Reads the whole request, even if it returns an error.
static int read_request(Member* member, casbook_request* request) {
  casbook_payment* payment = &member->payment;
  *payment = (casbook_payment){.size = sizeof *payment, .level = level, .timeout_ms = timeout_ms};
  *request = (casbook_request){.size = sizeof *request, .payment = payment};
  request->kind = (uint32_t)read_number();
  request->flags = (uint32_t)read_number();
  if (request->kind == CASBOOK_KIND_HOLD) request->ttl_ms = CASBOOK_FOREVER;
  payment->id = read_word(member->id);
  if (*read_word(member->related)) request->related = member->related;
  payment->reference = read_word(member->reference);
  payment->code = (uint32_t)read_number();
  member->amount = read_number();
  if (member->amount) request->amount = &member->amount;
  member->guard.place = (uint64_t)read_number();
  member->guard.token = (uint64_t)read_number();
  payment->guards = &member->guard;
  payment->guard_count = member->guard.token != 0;
  payment->postings = member->postings;
  payment->posting_count = (uint32_t)read_number();
  if (payment->posting_count > kListMax) abort();
  int error = 0;
  for (uint32_t i = 0; i < payment->posting_count; ++i) {
    const int code = read_account(&member->postings[i].account);
    if (code) error = code;
    const int64_t amount = read_number();
    member->postings[i].side = amount < 0 ? CASBOOK_DEBIT : CASBOOK_CREDIT;
    member->postings[i].amount = llabs(amount);
  }
  const uint64_t position = (uint64_t)read_number();
  if (saved_original.size) {
    member->original = saved_original;
    request->original = &member->original;
    saved_original.size = 0;
  }
  if (error || !position) return error;
  member->original = (casbook_payment_info){.size = sizeof member->original};
  request->original = &member->original;
  return casbook_find_payment(book, member->related, position, timeout_ms, &member->original);
}

// Takes turns between casbook_submit() and the function for the request's kind.
static int send_one(const casbook_request* request, casbook_receipt* receipt) {
  static unsigned turn;
  if (request->flags || ++turn % 2 == 0) return casbook_submit(session, request, receipt);
  switch (request->kind) {
    case CASBOOK_KIND_PAYMENT:
      return casbook_pay(session, request->payment, receipt);
    case CASBOOK_KIND_HOLD:
      return casbook_hold(session, request->ttl_ms, request->payment, receipt);
    case CASBOOK_KIND_CAPTURE:
      return casbook_capture(session, request->related, request->payment, receipt);
    case CASBOOK_KIND_REFUND:
      return casbook_refund(session, request->related, request->amount, request->original,
                            request->payment, receipt);
    default:
      return casbook_submit(session, request, receipt);
  }
}

static int run_send(void) {
  Member members[kListMax];
  casbook_request requests[kListMax];
  casbook_receipt receipts[kListMax] = {{.size = sizeof receipts[0]}};
  const uint32_t count = (uint32_t)read_number();
  if (count == 0 || count > kListMax) abort();
  int error = 0;
  for (uint32_t i = 0; i < count; ++i) {
    const int code = read_request(&members[i], &requests[i]);
    if (!error) error = code;
  }
  if (error) return error;
  error = count == 1 ? send_one(requests, receipts)
                     : casbook_submit_linked(session, requests, count, receipts);
  for (uint32_t i = 0; !error && i < count; ++i) {
    put_number("replayed", receipts[i].replayed);
    put_number("position", (int64_t)receipts[i].position);
    put_number("time_ms", receipts[i].time_ms);
    if (receipts[i].moved_known) put_number("moved", receipts[i].moved);
    for (uint64_t j = 0; j < receipts[i].available_count; ++j)
      put_number("available", receipts[i].available[j]);
    puts("");
  }
  return error;
}

static void put_result(const casbook_result* result) {
  put_text("outcome", result->code ? casbook_code_name((int)result->code) : "executed");
  put_number("recorded", result->recorded);
  put_number("replayed", result->replayed);
  put_number("position", (int64_t)result->position);
  if (!result->code) put_number("time_ms", result->time_ms);
  puts("");
}

static int run_batch(void) {
  const uint32_t count = (uint32_t)read_number();
  Member* members = calloc(count, sizeof *members);
  casbook_payment* payments = calloc(count, sizeof *payments);
  casbook_result* results = calloc(count, sizeof *results);
  if (count == 0 || !members || !payments || !results) abort();
  int error = 0;
  for (uint32_t i = 0; i < count; ++i) {
    casbook_request request;
    const int code = read_request(&members[i], &request);
    if (!error) error = code;
    payments[i] = members[i].payment;
  }
  results[0].size = sizeof results[0];
  if (!error) error = casbook_pay_batch(session, payments, count, results);
  for (uint32_t i = 0; !error && i < count; ++i) put_result(&results[i]);
  free(members);
  free(payments);
  free(results);
  return error;
}

static int run_funds(const char* id) {
  casbook_account account;
  casbook_funds funds = {.size = sizeof funds};
  int error = casbook_find_account(book, id, &account);
  if (!error) error = casbook_balances(book, &account, 1, &funds);
  put_number("available", funds.available);
  put_number("held", funds.held);
  return error;
}

static int run_hold(const char* id) {
  casbook_hold_info hold = {.size = sizeof hold};
  const int error = casbook_lookup_hold(book, id, &hold);
  if (error) return error;
  put_account(hold.account);
  put_number("amount", hold.amount);
  put_number("state", hold.state);
  put_number("captured", hold.captured);
  put_number("ended", (int64_t)hold.ended);
  return 0;
}

static int run_find(const char* id, int is_recent) {
  casbook_payment_info info = {.size = sizeof info};
  const int error =
      is_recent ? casbook_lookup(book, id, &info)
                : casbook_find_payment(book, id, (uint64_t)read_number(), timeout_ms, &info);
  if (!error) put_payment(&info);
  return error;
}

// Prints a lookup with its bytes, which a later process can pass to run_original().
static int run_save(const char* id) {
  casbook_payment_info info = {.size = sizeof info};
  const int error = casbook_lookup(book, id, &info);
  if (error) return error;
  put_payment(&info);
  printf("bytes=");
  for (size_t i = 0; i < sizeof info; ++i) printf("%02x", ((const unsigned char*)&info)[i]);
  printf("\t");
  return 0;
}

// Reads the bytes of a lookup, and its accounts, whose handles a rebuilt book may have changed.
static int run_original(void) {
  casbook_payment_info info;
  for (size_t i = 0; i < sizeof info; ++i) {
    char digits[3];
    if (!fgets(digits, sizeof digits, stdin)) abort();
    ((unsigned char*)&info)[i] = (unsigned char)strtoul(digits, nullptr, 16);
  }
  if (getchar() != '\n') abort();
  int error = 0;
  for (uint64_t i = 0; i < info.posting_count; ++i) {
    const int code = read_account(&info.postings[i].account);
    if (!error) error = code;
  }
  if (!error) saved_original = info;
  return error;
}

static int run_statement(const char* id, uint32_t newest_first) {
  casbook_statement_query query = {.size = sizeof query,
                                   .newest_first = newest_first,
                                   .limit = kPageLines,
                                   .timeout_ms = timeout_ms};
  query.from_ms = read_number();
  casbook_account account;
  int error = casbook_find_account(book, id, &account);
  while (!error) {
    casbook_payment_info lines[kPageLines + 31] = {{.size = sizeof lines[0]}};
    uint32_t count = 0;
    error = casbook_statement(book, account, &query, lines, kPageLines + 31, &count, &query.cursor);
    for (uint32_t i = 0; !error && i < count; ++i) {
      put_payment(&lines[i]);
      put_number("change", lines[i].change);
      put_number("held_change", lines[i].held_change);
      put_number("available", lines[i].available);
      put_number("held", lines[i].held);
      puts("");
    }
    if (query.cursor == 0) break;
  }
  return error;
}

static int run_account(const char* id) {
  casbook_account account;
  casbook_account_info info = {.size = sizeof info};
  int error = casbook_find_account(book, id, &account);
  if (!error) error = casbook_describe_account(book, account, &info);
  if (error) return error;
  put_handle(account);
  put_number("closed", info.closed);
  return 0;
}

static int run_accounts(void) {
  uint64_t total = 0;
  int error = casbook_list_accounts(book, nullptr, 0, &total);
  if (error || total == 0) return error;
  const uint32_t capacity = (uint32_t)total;
  casbook_account_info* infos = calloc(capacity, sizeof *infos);
  if (!infos) abort();
  infos[0].size = sizeof infos[0];
  error = casbook_list_accounts(book, infos, capacity, &total);
  if (total > capacity) abort();
  for (uint64_t i = 0; !error && i < total; ++i) printf("id=%s\t\n", infos[i].whole_id);
  free(infos);
  return error;
}

// Lists the holds of all accounts if the ID is empty.
static int run_holds(const char* id) {
  casbook_account account;
  casbook_hold_info holds[kListMax] = {{.size = sizeof holds[0]}};
  uint64_t total = 0;
  int error = *id ? casbook_find_account(book, id, &account) : 0;
  if (!error) error = casbook_list_holds(book, *id ? &account : nullptr, holds, kListMax, &total);
  if (total > kListMax) abort();
  for (uint64_t i = 0; !error && i < total; ++i) {
    put_text("id", holds[i].id);
    put_number("held", holds[i].held);
    puts("");
  }
  return error;
}

static int run_history(const char* id) {
  casbook_account account;
  casbook_payment_info lines[kListMax] = {{.size = sizeof lines[0]}};
  uint64_t total = 0;
  int error = casbook_find_account(book, id, &account);
  if (!error) error = casbook_history_array(book, account, 0, kListMax, lines, kListMax, &total);
  if (total > kListMax) abort();
  for (uint64_t i = 0; !error && i < total; ++i) {
    put_payment(&lines[i]);
    puts("");
  }
  return error;
}

static int run_setting(const char* key) {
  char value[kWordBytes];
  const int error = casbook_setting(book, key, value, sizeof value);
  if (!error) put_text("value", value);
  return error;
}

static int run_position(void) {
  uint64_t position = 0;
  const int error = casbook_position(book, &position);
  put_number("position", (int64_t)position);
  return error;
}

static int run_catch_up(void) {
  uint64_t position = 0;
  const int error = casbook_confirm_read(book, timeout_ms, &position);
  return error ? error : casbook_wait(book, position, level, timeout_ms);
}

static int set_change_options(uint64_t unchanged_since) {
  const casbook_change_options options = {.size = sizeof options,
                                          .level = level,
                                          .timeout_ms = timeout_ms,
                                          .unchanged_since = unchanged_since};
  return casbook_set_change_options(session, &options);
}

// Sets the level and the timeout of all later calls, and the condition of changes of accounts.
static int run_options(void) {
  level = (uint32_t)read_number();
  timeout_ms = (uint32_t)read_number();
  return set_change_options((uint64_t)read_number());
}

static int run_open(const char* id) {
  casbook_account account;
  const int error = casbook_open_account(session, id, "EUR", nullptr, &account);
  if (!error) put_handle(account);
  return error;
}

static int run_open_all(void) {
  const uint32_t count = (uint32_t)read_number();
  char* words = calloc(count, kWordBytes);
  const char** ids = (const char**)calloc(count, sizeof *ids);
  if (!words || !ids) abort();
  for (size_t i = 0; i < count; ++i) ids[i] = read_word(words + i * kWordBytes);
  const int error = casbook_open_accounts(session, ids, count, "EUR", nullptr);
  free(words);
  free((void*)ids);
  return error;
}

static int run_change(const char* call, const char* id) {
  casbook_terms terms = {.size = sizeof terms};
  if (strcmp(call, "freeze") == 0) {
    terms.flags = CASBOOK_SET_FROZEN;
    terms.frozen = (uint32_t)read_number();
  } else if (strcmp(call, "limit") == 0) {
    terms.flags = CASBOOK_SET_LIMITS | CASBOOK_HAS_MIN;
    terms.min_available = read_number();
  }
  casbook_account account;
  const int error = casbook_find_account(book, id, &account);
  if (error) return error;
  if (terms.flags) return casbook_change_account(session, account, &terms);
  if (strcmp(call, "close") == 0) return casbook_close_account(session, account);
  if (strcmp(call, "reopen") == 0) return casbook_reopen_account(session, account);
  abort();
}

static int put_grant(int64_t number) {
  casbook_grant grant = {.size = sizeof grant};
  const int error = casbook_lease_grant(leases[number], &grant);
  put_number("lease", number);
  put_number("state", grant.state);
  put_number("place", (int64_t)grant.guard.place);
  put_number("token", (int64_t)grant.guard.token);
  put_number("remaining_ms", grant.remaining_ms);
  return error;
}

static void free_lease(int64_t number) {
  casbook_lease_free(leases[number]);
  leases[number] = nullptr;
}

static int run_acquire(const char* name) {
  casbook_claim claim = {.size = sizeof claim};
  claim.ttl_ms = read_number();
  claim.wait_ms = read_number();
  claim.permits = (uint32_t)read_number();
  int64_t number = 0;
  while (number < kLeasesMax && leases[number]) ++number;
  if (number == kLeasesMax || casbook_lease_new(&leases[number])) abort();
  const int error = casbook_acquire(session, leases[number], name, &claim);
  if (!error) return put_grant(number);
  free_lease(number);
  return error;
}

static int run_release(int64_t number) {
  const int error = casbook_release(leases[number]);
  free_lease(number);
  return error;
}

static int run_with_id(const char* call, const char* id) {
  if (strcmp(call, "void") == 0) return casbook_void(session, id, level, timeout_ms);
  if (strcmp(call, "funds") == 0) return run_funds(id);
  if (strcmp(call, "hold") == 0) return run_hold(id);
  if (strcmp(call, "lookup") == 0) return run_find(id, 1);
  if (strcmp(call, "find") == 0) return run_find(id, 0);
  if (strcmp(call, "save") == 0) return run_save(id);
  if (strcmp(call, "statement") == 0) return run_statement(id, 0);
  if (strcmp(call, "newest") == 0) return run_statement(id, 1);
  if (strcmp(call, "account") == 0) return run_account(id);
  if (strcmp(call, "holds") == 0) return run_holds(id);
  if (strcmp(call, "history") == 0) return run_history(id);
  if (strcmp(call, "setting") == 0) return run_setting(id);
  if (strcmp(call, "ledger") == 0) return casbook_open_ledger(session, id, 2);
  if (strcmp(call, "open") == 0) return run_open(id);
  if (strcmp(call, "acquire") == 0) return run_acquire(id);
  return run_change(call, id);
}

static void close_book(void) {
  for (int64_t number = 0; number < kLeasesMax; ++number) free_lease(number);
  casbook_session_close(session);
  casbook_detach(book);
}

static int open_book(const char* name, const char* directory, bool is_observer) {
  if (is_observer) return casbook_observe(name, directory, &book);
  int error = casbook_attach(name, directory, &book);
  if (!error) error = casbook_session_open(book, &session);
  return error ? error : set_change_options(0);
}

static int run(const char* call, const char* name, const char* directory) {
  if (strcmp(call, "send") == 0) return run_send();
  if (strcmp(call, "batch") == 0) return run_batch();
  if (strcmp(call, "original") == 0) return run_original();
  if (strcmp(call, "options") == 0) return run_options();
  if (strcmp(call, "position") == 0) return run_position();
  if (strcmp(call, "accounts") == 0) return run_accounts();
  if (strcmp(call, "audit") == 0) return casbook_audit(book);
  if (strcmp(call, "catch-up") == 0) return run_catch_up();
  if (strcmp(call, "open-all") == 0) return run_open_all();
  if (strcmp(call, "grant") == 0) return put_grant(read_number());
  if (strcmp(call, "release") == 0) return run_release(read_number());
  if (strcmp(call, "session") == 0) return casbook_session_open(book, &session);
  if (strcmp(call, "reattach") == 0) {
    close_book();
    return open_book(name, directory, false);
  }
  if (strcmp(call, "destroy") == 0) return casbook_destroy(name, directory);
  if (strcmp(call, "wait") == 0)
    return casbook_wait(book, (uint64_t)read_number(), level, timeout_ms);
  char id[kWordBytes];
  return run_with_id(call, read_word(id));
}

static void put_error(int code) {
  casbook_error error = {.size = sizeof error};
  casbook_last_error(&error);
  put_text("\nerror", casbook_code_name(code));
  put_number("recorded", error.recorded);
  put_number("replayed", error.replayed);
  put_number("position", (int64_t)error.position);
  if (error.posting >= 0) put_number("posting", error.posting);
  if (error.payment >= 0) put_number("member", error.payment);
}

int main(int argc, char** argv) {
  if (argc < 3 || open_book(argv[1], argv[2], argc > 3)) {
    fprintf(stderr, "c_driver BOOK DIRECTORY [observe]: %s\n", casbook_message());
    return 1;
  }
  for (;;) {
    char call[kWordBytes];
    const int code = run(read_word(call), argv[1], argv[2]);
    if (code) put_error(code);
    puts("\nend");
    fflush(stdout);
  }
}
