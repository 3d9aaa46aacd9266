// <casbook/c_client.h> with wrong arguments, with structs of a later release, and without memory.
#include "c_client_fixture.h"

// The allocations that this thread may still make, or -1 for any number.
static __thread int allocations_left = -1;

void* __libc_memalign(size_t alignment, size_t size);  // NOLINT: the name is glibc's

void* aligned_alloc(size_t alignment, size_t size) {
  if (allocations_left == 0) return NULL;
  if (allocations_left > 0) --allocations_left;
  return __libc_memalign(alignment, size);
}

void* malloc(size_t size) { return aligned_alloc(16, size); }

static int blames(int code, const char* field) {
  return code == CASBOOK_BAD_ARGUMENT && strstr(last.message, field);
}

static int is_unread(int code, const char* field) {
  return blames(code, field) && last.resolution == CASBOOK_UNRESOLVED && !last.must_retry;
}

static void opening_returns_its_error(casbook_client_options options) {
  casbook_client* other = client;
  CASBOOK_CHECK(casbook_client_open("absent", &options, &other, &last) == CASBOOK_BOOK_MISSING);
  CASBOOK_CHECK(!other && strstr(last.message, "absent") && is_same(casbook_message(), ""));
  CASBOOK_CHECK(is_unread(casbook_client_open(NULL, &options, &other, &last), "book:"));
  CASBOOK_CHECK(is_unread(casbook_client_open("till", &options, NULL, &last), "client:"));
  options.sessions = 65;
  CASBOOK_CHECK(blames(casbook_client_open("till", &options, &other, &last), "sessions"));
  options.level = 2;  // No level has this number.
  CASBOOK_CHECK(blames(casbook_client_open("till", &options, &other, &last), "level"));
  options.level = 256 + CASBOOK_MEMORY;
  CASBOOK_CHECK(blames(casbook_client_open("till", &options, &other, &last), "level"));
  options.size = 0;
  CASBOOK_CHECK(is_unread(casbook_client_open("till", &options, &other, &last), "options:"));
}

static void wrong_requests_pay_nothing(void) {
  const casbook_transfer sound = payment_of("wrong");
  casbook_client_request* request = CASBOOK_REQUEST(CASBOOK_TRANSFER, .transfers = &sound);
  casbook_outcome unsized = {0};
  CASBOOK_CHECK(casbook_client_call(client, request, NULL, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_client_submit(client, request, 1, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_client_submit(client, request, 1, &unsized) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(is_unread(casbook_client_call(NULL, request, NULL, &last), "client:"));
  request->timeout_ms = -2;
  CASBOOK_CHECK(blames(call(request), "timeout"));
  request->ttl_ms = 1;
  CASBOOK_CHECK(is_unread(call(request), "ttl_ms:"));
  request->transfer_count = 2;
  CASBOOK_CHECK(is_unread(call(request), "transfer_count:"));
  request->size = sizeof *request - 8;
  CASBOOK_CHECK(is_unread(call(request), "request:") && is_unread(call(NULL), "request:"));
  CASBOOK_CHECK(is_unread(CASBOOK_CALL(0), "type:") && is_unread(CASBOOK_CALL(99), "type:"));
  for (uint32_t type = CASBOOK_TRANSFER; type <= CASBOOK_RELEASE_LEASE; ++type)
    CASBOOK_CHECK(type == CASBOOK_FOLLOW_PAYMENTS || blames(CASBOOK_CALL(type), "expected"));
  CASBOOK_CHECK(read_account("alice")->available == 0);
}

static void wrong_transfers_pay_nothing(void) {
  casbook_leg legs[] = {kLegs[0], kLegs[1]};
  casbook_transfer wrong = payment_of("wrong");
  wrong.postings = legs;
  legs[0].side = 0;
  CASBOOK_CHECK(blames(pay(wrong), "side"));
  wrong.kind = 256;
  CASBOOK_CHECK(blames(pay(wrong), "kind"));
  wrong.flags = 16;
  CASBOOK_CHECK(is_unread(pay(wrong), "flags:"));
  wrong.guard_count = 1;
  CASBOOK_CHECK(is_unread(pay(wrong), "guards:"));
  legs[1].amount.units = 250;
  CASBOOK_CHECK(is_unread(pay(wrong), "postings.amount:"));
  wrong.posting_count = UINT32_MAX;
  CASBOOK_CHECK(is_unread(pay(wrong), "postings:"));
  wrong.size = 0;
  CASBOOK_CHECK(is_unread(pay(wrong), "transfers:"));
  CASBOOK_CHECK(blames(pay(payment_of("\xe4")), "UTF-8"));
  CASBOOK_CHECK(read_account("alice")->available == 0);
}

static void a_later_field_is_refused_unless_it_is_zero(void) {
  struct {
    casbook_transfer known;
    uint64_t later;
  } both[] = {{payment_of("one"), 0}, {payment_of("two"), 1}};
  both[0].known.size = sizeof both[0];
  const casbook_client_request* request =
      CASBOOK_REQUEST(CASBOOK_LINKED, .transfers = &both[0].known, .transfer_count = 2);
  CASBOOK_CHECK(is_unread(call(request), "transfers:"));
  both[1].later = 0;
  CASBOOK_CHECK(!call(request) && read_account("alice")->available == 500);
}

static void an_outcome_that_is_too_small_is_refused_and_not_written(void) {
  casbook_outcome small = {.size = 648, .must_retry = 7};
  const casbook_client_request* request = CASBOOK_REQUEST(CASBOOK_READ_ACCOUNT, .account = "alice");
  CASBOOK_CHECK(casbook_client_call(client, request, NULL, &small) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(!small.storage && small.must_retry == 7);
}

static void collecting_wrongly_loses_nothing(void) {
  struct {
    casbook_outcome known;
    uint64_t later;
  } both[] = {{.later = 1}, {.later = 1}};
  casbook_outcome* first = &both[0].known;
  for (int i = 0; i < 3; ++i) submit(&kEndlessWait, 7);
  casbook_client_close(client);
  uint32_t count = 1;
  CASBOOK_CHECK(casbook_client_collect(client, 0, first, 2, &count) && count == 0);
  first->size = sizeof both[0];
  CASBOOK_CHECK(casbook_client_collect(client, 0, NULL, 2, &count) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_client_collect(client, 0, first, 0, &count) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_client_collect(client, 0, first, 2, NULL) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(!casbook_client_collect(client, 0, first, 2, &count) && count == 2);
  CASBOOK_CHECK(both[1].known.tag == 7 && both[1].later == 0 && collect(7));
}

static void collecting_without_memory_loses_nothing(void) {
  int unresolved_count = 0;
  for (int allowed = 0; !last.payments; ++allowed) {
    submit(CASBOOK_REQUEST(CASBOOK_READ_STATEMENT, .account = "alice"), 5);
    uint32_t count = 0;
    allocations_left = allowed;
    const int code = casbook_client_collect(client, CASBOOK_FOREVER, &last, 1, &count);
    allocations_left = -1;
    if (code) {
      CASBOOK_CHECK(code == CASBOOK_NO_MEMORY && count == 0 && !collect(5));
      casbook_outcome_free(&last);
    } else if (last.code) {
      CASBOOK_CHECK(count == 1 && last.tag == 5 && last.code == CASBOOK_NO_MEMORY &&
                    last.must_retry);
      CASBOOK_CHECK(last.resolution == CASBOOK_UNRESOLVED && strstr(last.message, "no_memory"));
      ++unresolved_count;
    }
  }
  CASBOOK_CHECK(unresolved_count > 0 && last.count == 2);
}

// Each submission must end exactly once, and give its place in the queue back.
static void paying_without_memory_is_never_declined(void) {
  const casbook_transfer both[] = {payment_of("three"), payment_of("four")};
  const casbook_client_request* request =
      CASBOOK_REQUEST(CASBOOK_LINKED, .transfers = both, .transfer_count = 2);
  for (int allowed = 0, spare = 0; spare == 0; ++allowed) {
    casbook_outcome_free(&last);
    allocations_left = allowed;
    int code = casbook_client_submit(client, request, (uint64_t)allowed, &last);
    spare = allocations_left;
    allocations_left = -1;
    if (code == CASBOOK_PENDING) code = collect((uint64_t)allowed);
    CASBOOK_CHECK(code != CASBOOK_BACKPRESSURE && last.resolution != CASBOOK_DECLINED);
  }
  CASBOOK_CHECK(read_account("alice")->available == 1000);
}

static void null_handles_do_no_harm(void) {
  casbook_client_cancel(NULL, 0);
  casbook_client_close(NULL);
  casbook_client_free(NULL);
  casbook_outcome_free(NULL);
  casbook_stop_request(NULL);
  casbook_stop_free(NULL);
  CASBOOK_CHECK(casbook_client_descriptor(NULL) == -1);
  CASBOOK_CHECK(casbook_held_lease_state(NULL, NULL) == CASBOOK_ENDED);
}

int main(int argc, char** argv) {
  CASBOOK_CHECK(argc == 3);
  const casbook_client_options options = {.size = sizeof options, .queue = 3, .directory = argv[2]};
  CASBOOK_CHECK(!casbook_client_open(argv[1], &options, &client, NULL));
  opening_returns_its_error(options);
  wrong_requests_pay_nothing();
  wrong_transfers_pay_nothing();
  a_later_field_is_refused_unless_it_is_zero();
  an_outcome_that_is_too_small_is_refused_and_not_written();
  collecting_without_memory_loses_nothing();
  paying_without_memory_is_never_declined();
  collecting_wrongly_loses_nothing();
  null_handles_do_no_harm();
  casbook_client_free(client);
  return 0;
}
