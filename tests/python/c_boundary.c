// c_boundary DIRECTORY: what only a caller in C can get wrong, and what it gets then.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <pthread.h>

#include <casbook/c.h>

#define CASBOOK_CHECK(holds) \
  ((holds) ? (void)0 : (printf("line %d: %s\n", __LINE__, casbook_message()), exit(1)))

static casbook_book* book;
static casbook_session* session;
static casbook_posting postings[] = {{.side = CASBOOK_DEBIT, .amount = 5},
                                     {.side = CASBOOK_CREDIT, .amount = 5}};

// The library's operator new comes here.
static int is_heap_full;
void* __libc_malloc(size_t);  // NOLINT
void* malloc(size_t bytes) { return is_heap_full ? NULL : __libc_malloc(bytes); }

static casbook_payment payment_of(const char* id) {
  return (casbook_payment){
      .size = sizeof(casbook_payment), .id = id, .postings = postings, .posting_count = 2};
}

static int is_bad(int code, const char* argument) {
  return code == CASBOOK_BAD_ARGUMENT && strstr(casbook_message(), argument);
}

static void wrong_arguments_pay_nothing(void) {
  casbook_payment payment = payment_of("wrong");
  casbook_receipt without_size = {0};
  CASBOOK_CHECK(is_bad(casbook_pay(session, &payment, &without_size), "receipt"));
  CASBOOK_CHECK(is_bad(casbook_pay(NULL, &payment, NULL), "session"));
  CASBOOK_CHECK(is_bad(casbook_pay(session, NULL, NULL), "payment"));
  payment.level = 2;  // No level has this number.
  CASBOOK_CHECK(is_bad(casbook_pay(session, &payment, NULL), "level"));
  payment.level = 257;
  CASBOOK_CHECK(is_bad(casbook_pay(session, &payment, NULL), "level"));
  payment.level = 0, payment.posting_count = UINT32_MAX;
  CASBOOK_CHECK(is_bad(casbook_pay(session, &payment, NULL), "postings"));
  payment.posting_count = 2, payment.guard_count = 1;
  CASBOOK_CHECK(is_bad(casbook_pay(session, &payment, NULL), "guards"));
  CASBOOK_CHECK(casbook_lookup(book, "wrong", NULL) == CASBOOK_PAYMENT_MISSING);
  const casbook_terms without_flag = {.size = sizeof without_flag, .min_available = -100};
  CASBOOK_CHECK(is_bad(casbook_open_account(session, "c", "EUR", &without_flag, NULL), "flags"));
}

static void structs_of_a_later_release_work_while_their_new_fields_are_zero(void) {
  struct {
    casbook_payment known;
    uint64_t later;
  } payments[] = {{payment_of("1"), 0}, {payment_of("2"), 1}};
  struct {
    casbook_receipt known;
    uint64_t later;
  } receipts[2] = {{{.size = sizeof *receipts}, 7}};
  payments->known.size = sizeof *payments;
  CASBOOK_CHECK(is_bad(casbook_pay_linked(session, &payments->known, 2, NULL), "zeros"));
  payments[1].later = 0;
  CASBOOK_CHECK(casbook_pay_linked(session, &payments->known, 2, &receipts->known) == 0);
  CASBOOK_CHECK(receipts[0].later == 0 && receipts[1].known.available[1] == 10);
}

static void a_batch_has_a_result_for_each_payment_or_pays_nothing(void) {
  casbook_payment payments[] = {payment_of("batch-1"), payment_of("batch-2"), payment_of("")};
  casbook_result results[3] = {{0}};
  CASBOOK_CHECK(casbook_pay_batch(session, NULL, 0, NULL) == 0);
  CASBOOK_CHECK(is_bad(casbook_pay_batch(session, payments, 2, NULL), "results"));
  CASBOOK_CHECK(is_bad(casbook_pay_batch(session, payments, 2, results), "results"));
  results->size = sizeof *results;
  CASBOOK_CHECK(is_bad(casbook_pay_batch(NULL, payments, 2, results), "session"));
  CASBOOK_CHECK(is_bad(casbook_pay_batch(session, payments, UINT32_MAX, results), "payments"));
  CASBOOK_CHECK(casbook_pay_batch(session, payments, 3, results) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(results[0].code == CASBOOK_OUTCOME_UNKNOWN);
  payments[1].level = CASBOOK_DURABLE;
  CASBOOK_CHECK(casbook_pay_batch(session, payments, 2, results) == 0);
  CASBOOK_CHECK(results[0].code == CASBOOK_LEVEL_UNAVAILABLE);
  CASBOOK_CHECK(casbook_lookup(book, "batch-1", NULL) == CASBOOK_PAYMENT_MISSING);
  payments[1].level = CASBOOK_BEST;
  payments[1].posting_count = 1;
  payments[2] = payments[0];
  CASBOOK_CHECK(casbook_pay_batch(session, payments, 3, results) == 0);
  CASBOOK_CHECK(results[0].code == 0 && !results[0].replayed && results[0].available_count == 2);
  CASBOOK_CHECK(results[1].code == CASBOOK_BAD_ARGUMENT && strstr(results[1].message, "postings"));
  CASBOOK_CHECK(results[2].replayed && results[2].position == results[0].position);
}

static void* fail_elsewhere(void* unused) {
  CASBOOK_CHECK(*casbook_message() == 0);
  CASBOOK_CHECK(casbook_find_account(book, "nobody", NULL) == CASBOOK_ACCOUNT_MISSING);
  return unused;
}

static void each_thread_has_its_message(void) {
  pthread_t thread;
  const int code = casbook_open_ledger(session, "USD", 19);
  CASBOOK_CHECK(!pthread_create(&thread, NULL, fail_elsewhere, NULL) &&
                !pthread_join(thread, NULL));
  CASBOOK_CHECK(is_bad(code, "scale"));
}

static void a_full_heap_is_a_code_and_stops_no_payment(void) {
  const casbook_payment payment = payment_of("3");
  casbook_lease* lease;
  is_heap_full = 1;
  CASBOOK_CHECK(casbook_lease_new(&lease) == CASBOOK_NO_MEMORY && !lease);
  CASBOOK_CHECK(casbook_audit(book) == CASBOOK_NO_MEMORY && strstr(casbook_message(), "no_memory"));
  CASBOOK_CHECK(casbook_pay(session, &payment, NULL) == 0);
  is_heap_full = 0;
}

static void handles_are_freed_in_any_order(void) {
  casbook_lease* lease;
  casbook_detach(book);
  CASBOOK_CHECK(casbook_lease_new(&lease) == 0);
  const casbook_claim claim = {.size = sizeof claim, .ttl_ms = CASBOOK_FOREVER};
  CASBOOK_CHECK(casbook_acquire(session, lease, "job", &claim) == 0);
  casbook_session_close(session);
  CASBOOK_CHECK(casbook_release(lease) == 0);
  casbook_lease_free(lease);
}

int main(int count, char** words) {
  const casbook_limits limits = {
      .size = sizeof limits, .payments = 100, .sessions = 4, .records = 64};
  CASBOOK_CHECK(count == 2 && casbook_create("till", words[1], &limits, &book) == 0);
  CASBOOK_CHECK(!casbook_session_open(book, &session) && !casbook_open_ledger(session, "EUR", 2));
  const casbook_terms no_minimum = {.size = sizeof no_minimum, .flags = CASBOOK_NO_MIN};
  CASBOOK_CHECK(casbook_open_account(session, "a", "EUR", &no_minimum, &postings[0].account) == 0);
  CASBOOK_CHECK(casbook_open_account(session, "b", "EUR", NULL, &postings[1].account) == 0);
  wrong_arguments_pay_nothing();
  structs_of_a_later_release_work_while_their_new_fields_are_zero();
  a_batch_has_a_result_for_each_payment_or_pays_nothing();
  each_thread_has_its_message();
  a_full_heap_is_a_code_and_stops_no_payment();
  handles_are_freed_in_any_order();
}
