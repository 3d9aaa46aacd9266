// c_requests DIRECTORY: requests and lists from C, structs of release 0.2, and calls after a fork.
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sys/wait.h>
#include <unistd.h>

#include <casbook/c.h>

#define CASBOOK_CHECK(holds) \
  ((holds) ? (void)0 : (printf("line %d: %s\n", __LINE__, casbook_message()), exit(1)))

static casbook_book* book;
static casbook_session* session;
static casbook_posting postings[] = {{.side = CASBOOK_DEBIT, .amount = 5},
                                     {.side = CASBOOK_CREDIT, .amount = 5}};

static casbook_payment payment_of(const char* id, uint32_t posting_count) {
  return (casbook_payment){.size = sizeof(casbook_payment),
                           .id = id,
                           .postings = postings,
                           .posting_count = posting_count};
}

static casbook_request request_of(uint32_t kind, const char* related,
                                  const casbook_payment* payment) {
  return (casbook_request){
      .size = sizeof(casbook_request), .kind = kind, .payment = payment, .related = related};
}

static int is_bad(const casbook_request* request, const char* argument) {
  return casbook_submit(session, request, NULL) == CASBOOK_BAD_ARGUMENT &&
         strstr(casbook_message(), argument);
}

static void wrong_requests_pay_nothing(void) {
  const casbook_payment payment = payment_of("wrong", 2);
  casbook_request request = request_of(256, NULL, &payment);
  CASBOOK_CHECK(is_bad(NULL, "request:") && is_bad(&request, "request.kind"));
  request.kind = CASBOOK_KIND_HOLD_EXPIRY;
  CASBOOK_CHECK(is_bad(&request, "kind"));
  request.kind = CASBOOK_KIND_PAYMENT;
  request.flags = 16;
  CASBOOK_CHECK(is_bad(&request, "request.flags"));
  request.flags = CASBOOK_BALANCES_DEBIT | CASBOOK_BALANCES_CREDIT;
  CASBOOK_CHECK(is_bad(&request, "request.flags"));
  request.flags = CASBOOK_CLOSES_ACCOUNT;
  CASBOOK_CHECK(is_bad(&request, "closing"));
  request = request_of(CASBOOK_KIND_PAYMENT, NULL, NULL);
  CASBOOK_CHECK(is_bad(&request, "request.payment"));
  request = request_of(CASBOOK_KIND_PAYMENT, NULL, &payment);
  CASBOOK_CHECK(casbook_submit_linked(session, &request, 33, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_submit(NULL, &request, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_lookup(book, "wrong", NULL) == CASBOOK_PAYMENT_MISSING);
}

static void a_request_replays_the_call_of_the_same_kind(void) {
  const int64_t part = 2;
  const casbook_payment payments[] = {payment_of("hold", 1), payment_of("sale", 2),
                                      payment_of("back", 0)};
  CASBOOK_CHECK(casbook_hold(session, CASBOOK_FOREVER, &payments[0], NULL) == 0);
  CASBOOK_CHECK(casbook_capture(session, "hold", &payments[1], NULL) == 0);
  CASBOOK_CHECK(casbook_refund(session, "sale", &part, NULL, &payments[2], NULL) == 0);
  casbook_request requests[] = {request_of(CASBOOK_KIND_HOLD, NULL, &payments[0]),
                                request_of(CASBOOK_KIND_CAPTURE, "hold", &payments[1]),
                                request_of(CASBOOK_KIND_REFUND, "sale", &payments[2])};
  requests[0].ttl_ms = CASBOOK_FOREVER;
  requests[2].amount = &part;
  for (int i = 0; i < 3; ++i) {
    casbook_receipt receipt = {.size = sizeof receipt};
    CASBOOK_CHECK(casbook_submit(session, &requests[i], &receipt) == 0);
    CASBOOK_CHECK(receipt.replayed && !receipt.moved_known);
  }
}

static void a_struct_that_is_too_small_fails_the_call_before_its_effect(void) {
  const casbook_payment payment = payment_of("old", 2);
  casbook_receipt receipt = {.size = 96, .moved_known = 7};
  CASBOOK_CHECK(casbook_pay(session, &payment, &receipt) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(receipt.moved_known == 7);
  receipt.size = sizeof receipt;
  CASBOOK_CHECK(casbook_pay(session, &payment, &receipt) == 0 && !receipt.replayed);
  casbook_payment_info original = {.size = sizeof original};
  CASBOOK_CHECK(casbook_lookup(book, "old", &original) == 0);
  const casbook_payment back = payment_of("old-back", 0);
  CASBOOK_CHECK(casbook_refund(session, "old", NULL, &original, &back, NULL) == 0);
}

static void a_list_fills_only_its_capacity(void) {
  casbook_account_info accounts[2] = {{.size = sizeof *accounts}};
  uint64_t total = 0;
  CASBOOK_CHECK(casbook_list_accounts(book, NULL, 0, &total) == 0 && total == 2);
  CASBOOK_CHECK(casbook_list_accounts(book, accounts, 1, &total) == 0 && total == 2);
  CASBOOK_CHECK(strcmp(accounts[0].id, "a") == 0 && accounts[1].size == 0);
  CASBOOK_CHECK(casbook_list_accounts(book, accounts, 1, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_list_holds(book, NULL, NULL, 1, &total) == CASBOOK_BAD_ARGUMENT);
}

static void an_account_id_is_never_truncated(void) {
  const char* const id = "customer-eu-5f0c2e7a-81d4-4c3b-a6e9-0123456789ab";
  casbook_account fits, longer;
  CASBOOK_CHECK(casbook_open_account(session, id + 1, "EUR", NULL, &fits) == 0);
  CASBOOK_CHECK(casbook_open_account(session, id, "EUR", NULL, &longer) == 0);
  casbook_account_info info = {.size = sizeof info};
  CASBOOK_CHECK(casbook_describe_account(book, fits, &info) == 0);
  CASBOOK_CHECK(strcmp(info.id, id + 1) == 0 && strcmp(info.whole_id, id + 1) == 0);
  CASBOOK_CHECK(casbook_describe_account(book, longer, &info) == 0);
  CASBOOK_CHECK(strcmp(info.whole_id, id) == 0 && info.id[0] == 0);
}

static void ignore_payment(const casbook_payment_info* info, void* context) {
  (void)info;
  (void)context;
}

static void expect_reads_to_be_forked(casbook_account account) {
  static casbook_payment_info page[131] = {{.size = sizeof *page}};
  const casbook_statement_query query = {.size = sizeof query};
  casbook_session* other;
  uint64_t wide;
  uint32_t narrow;
  int64_t stale_ms;
  char value[232];
  const int codes[] = {casbook_session_open(book, &other),
                       casbook_ledger_scale(book, "EUR", &narrow),
                       casbook_find_account(book, "a", NULL),
                       casbook_route(book, "a", NULL, NULL, NULL),
                       casbook_describe_account(book, account, NULL),
                       casbook_balances(book, &account, 1, NULL),
                       casbook_lookup(book, "old", NULL),
                       casbook_lookup_hold(book, "hold", NULL),
                       casbook_list_accounts(book, NULL, 0, &wide),
                       casbook_list_holds(book, NULL, NULL, 0, &wide),
                       casbook_history(book, account, 0, 1, ignore_payment, NULL),
                       casbook_history_array(book, account, 0, 1, NULL, 0, &wide),
                       casbook_find_payment(book, "old", 0, 0, NULL),
                       casbook_statement(book, account, &query, page, 131, &narrow, &wide),
                       casbook_setting(book, "app.key", value, sizeof value),
                       casbook_audit(book),
                       casbook_position(book, &wide),
                       casbook_wait(book, 0, CASBOOK_MEMORY, 0),
                       casbook_confirm_read(book, 0, NULL),
                       casbook_staleness(book, &stale_ms)};
  for (size_t i = 0; i < sizeof codes / sizeof *codes; ++i)
    CASBOOK_CHECK(codes[i] == CASBOOK_FORKED || printf("read %zu: ", i) < 0);
}

static void expect_writes_to_be_forked(casbook_account account, casbook_lease* lease) {
  const casbook_payment payment = payment_of("child", 2);
  const casbook_request request = request_of(CASBOOK_KIND_PAYMENT, NULL, &payment);
  const casbook_terms terms = {.size = sizeof terms, .flags = CASBOOK_SET_FROZEN};
  casbook_result result = {.size = sizeof result};
  const int codes[] = {casbook_open_ledger(session, "USD", 2),
                       casbook_open_account(session, "c", "EUR", NULL, NULL),
                       casbook_change_account(session, account, &terms),
                       casbook_close_account(session, account),
                       casbook_reopen_account(session, account),
                       casbook_pay(session, &payment, NULL),
                       casbook_pay_linked(session, &payment, 1, NULL),
                       casbook_pay_batch(session, &payment, 1, &result),
                       casbook_hold(session, 1000, &payment, NULL),
                       casbook_capture(session, "hold", &payment, NULL),
                       casbook_void(session, "hold", 0, 0),
                       casbook_refund(session, "old", NULL, NULL, &payment, NULL),
                       casbook_submit(session, &request, NULL),
                       casbook_submit_linked(session, &request, 1, NULL),
                       casbook_acquire(session, lease, "job", NULL),
                       casbook_lease_grant(lease, NULL),
                       casbook_release(lease)};
  for (size_t i = 0; i < sizeof codes / sizeof *codes; ++i)
    CASBOOK_CHECK(codes[i] == CASBOOK_FORKED || printf("write %zu: ", i) < 0);
}

static void every_call_fails_after_a_fork(void) {
  casbook_lease* lease;
  CASBOOK_CHECK(casbook_lease_new(&lease) == 0);
  const pid_t child = fork();
  if (child == 0) {
    expect_reads_to_be_forked(postings[0].account);
    expect_writes_to_be_forked(postings[0].account, lease);
    _exit(0);
  }
  int status = -1;
  CASBOOK_CHECK(waitpid(child, &status, 0) == child && status == 0);
  casbook_lease_free(lease);
}

int main(int count, char** words) {
  CASBOOK_CHECK(count == 2 && casbook_create("till", words[1], NULL, &book) == 0);
  CASBOOK_CHECK(!casbook_session_open(book, &session) && !casbook_open_ledger(session, "EUR", 2));
  const casbook_terms no_minimum = {.size = sizeof no_minimum, .flags = CASBOOK_NO_MIN};
  CASBOOK_CHECK(casbook_open_account(session, "a", "EUR", &no_minimum, &postings[0].account) == 0);
  CASBOOK_CHECK(casbook_open_account(session, "b", "EUR", NULL, &postings[1].account) == 0);
  wrong_requests_pay_nothing();
  a_request_replays_the_call_of_the_same_kind();
  a_struct_that_is_too_small_fails_the_call_before_its_effect();
  a_list_fills_only_its_capacity();
  an_account_id_is_never_truncated();
  every_call_fails_after_a_fork();
}
