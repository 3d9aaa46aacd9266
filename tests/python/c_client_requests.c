// Every request and function of <casbook/c_client.h>. tests/interfaces has many more transfers.
#include <poll.h>
#include <pthread.h>

#include "c_client_fixture.h"

static void accounts_are_opened_changed_and_closed(void) {
  const casbook_bounds bounds = {&(casbook_money){.units = -5}, &(casbook_money){.decimal = "1.5"}};
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_OPEN_LEDGER, .ledger = "KWD", .scale = 3));
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_OPEN_ACCOUNT, .account = "plain", .ledger = "KWD"));
  const casbook_account_view* view = read_account("plain");
  CASBOOK_CHECK(view->size == sizeof *view && *view->min_available == 0 && !view->max_available);
  CASBOOK_CHECK(is_same(view->id, "plain") && is_same(view->ledger, "KWD") && view->scale == 3);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_OPEN_ACCOUNT, .account = "zoë", .ledger = "KWD",
                              .bounds = &bounds, .code = &(uint32_t){7}));
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_CHANGE_ACCOUNT, .account = "zoë", .frozen = &(uint32_t){2}));
  view = read_account("zoë");
  CASBOOK_CHECK(*view->min_available == -5 && *view->max_available == 1500);
  CASBOOK_CHECK(view->code == 7 && view->frozen == 2 && view->opened_ms > 0);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_CHANGE_ACCOUNT, .account = "zoë", .code = &(uint32_t){0},
                              .bounds = &(casbook_bounds){NULL, NULL}));
  view = read_account("zoë");
  CASBOOK_CHECK(*view->min_available == 0 && view->code == 0 && view->frozen == 2);
  const casbook_bounds none = {.min = &(casbook_money){.decimal = "none"}};
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_CHANGE_ACCOUNT, .account = "zoë", .bounds = &none));
  CASBOOK_CHECK(!read_account("zoë")->min_available);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_CLOSE_ACCOUNT, .account = "plain"));
  CASBOOK_CHECK(read_account("plain")->closed);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_REOPEN_ACCOUNT, .account = "plain"));
  CASBOOK_CHECK(!read_account("plain")->closed);
}

static void settings_are_read(void) {
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_READ_SETTINGS, .timeout_ms = 0) && last.setting_count == 1);
  CASBOOK_CHECK(is_same(last.settings[0]->key, "app.mode"));
  CASBOOK_CHECK(is_same(last.settings[0]->value, "live"));
  casbook_outcome_free(&last);
  CASBOOK_CHECK(!last.settings && last.setting_count == 0);
}

static void a_payment_is_paid_once_and_found(void) {
  casbook_transfer sale = payment_of("sale");
  sale.user_data[0] = 1;
  sale.user_data[1] = UINT64_MAX;
  CASBOOK_CHECK(!pay(sale) && !last.replayed && !last.storage && last.moved == -1);
  const casbook_outcome first = last;
  CASBOOK_CHECK(!pay(sale) && last.replayed && last.position == first.position);
  CASBOOK_CHECK(pay(payment_of("sale")) == CASBOOK_PAYMENT_CONFLICT);
  CASBOOK_CHECK(last.resolution == CASBOOK_UNRESOLVED && !last.must_retry);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_FIND_PAYMENT, .id = "sale", .payer = "bank"));
  const casbook_payment_view* found = last.payments[0];
  CASBOOK_CHECK(found->time_ms == first.time_ms && first.time_ms > 0);
  CASBOOK_CHECK(found->user_data[0] == 1 && found->user_data[1] == UINT64_MAX);
  CASBOOK_CHECK(found->postings[1]->scale == 2 && is_same(found->postings[1]->ledger, "EUR"));
  casbook_transfer refund = payment_of("refund");
  refund.kind = CASBOOK_KIND_REFUND;
  refund.related = "sale";
  refund.posting_count = 0;
  refund.amount = &(casbook_money){.units = 251};
  CASBOOK_CHECK(pay(refund) == CASBOOK_REFUND_EXCEEDED && last.resolution == CASBOOK_DECLINED);
  CASBOOK_CHECK(strstr(last.message, "2.50 EUR"));
}

static void linked_payments_appear_in_pages(void) {
  const casbook_transfer both[] = {payment_of("one"), payment_of("two")};
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_LINKED, .transfers = both, .transfer_count = 2));
  CASBOOK_CHECK(last.count == 2 && last.linked[1]->resolution == CASBOOK_PAID);
  CASBOOK_CHECK(
      !CASBOOK_CALL(CASBOOK_READ_STATEMENT, .account = "alice", .count = 2, .newest_first = 1));
  CASBOOK_CHECK(last.count == 2 && last.next && last.payments[0]->effects[0]->available == 750);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_READ_STATEMENT, .account = "alice", .to_ms = 1));
  CASBOOK_CHECK(last.count == 0 && !last.next);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_FOLLOW_PAYMENTS, .cursor = "0") && last.count == 3);
  CASBOOK_CHECK(last.payments[2]->item == 1);
}

static void a_hold_has_its_ttl(void) {
  casbook_transfer hold = payment_of("hold");
  hold.kind = CASBOOK_KIND_HOLD;
  hold.posting_count = 1;
  hold.ttl_ms = 3600000;
  hold.code = 9;
  CASBOOK_CHECK(!pay(hold) && !CASBOOK_CALL(CASBOOK_READ_HOLD, .id = "hold"));
  const casbook_hold_view* view = last.holds[0];
  CASBOOK_CHECK(*view->remaining_ms > 3000000 && *view->remaining_ms < 4000000);
  CASBOOK_CHECK(view->code == 9 && view->scale == 2 && view->placed_ms > 0 && !view->ended_ms);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_LIST_HOLDS, .account = "bank"));
  CASBOOK_CHECK(last.count == 1 && !last.next);
}

static casbook_outcome acquire(const char* name, uint32_t permits) {
  CASBOOK_CHECK(
      !CASBOOK_CALL(CASBOOK_ACQUIRE_LEASE, .name = name, .ttl_ms = 3600000, .permits = permits));
  const casbook_outcome held = last;
  last = (casbook_outcome){.size = sizeof last};
  return held;
}

static void a_lease_guards_until_it_is_released(void) {
  casbook_outcome held = acquire("job", 0);
  int64_t remaining_ms = 0;
  CASBOOK_CHECK(casbook_held_lease_state(held.lease, &remaining_ms) == CASBOOK_HELD);
  CASBOOK_CHECK(remaining_ms > 5000 && remaining_ms <= 3600000);
  CASBOOK_CHECK(CASBOOK_CALL(CASBOOK_ACQUIRE_LEASE, .name = "job") == CASBOOK_LEASE_HELD);
  casbook_transfer guarded = payment_of("guarded");
  guarded.guards = held.fence;
  guarded.guard_count = 1;
  CASBOOK_CHECK(!pay(guarded) && !CASBOOK_CALL(CASBOOK_RELEASE_LEASE, .lease = held.lease));
  CASBOOK_CHECK(casbook_held_lease_state(held.lease, NULL) >= CASBOOK_ENDED);
  guarded.id = "late";
  CASBOOK_CHECK(pay(guarded) && last.resolution == CASBOOK_DECLINED);
  casbook_outcome_free(&held);
}

static void only_the_owner_reenters(void) {
  casbook_client_request* const claim =
      CASBOOK_REQUEST(CASBOOK_ACQUIRE_LEASE, .name = "owned", .owner = "me", .value = "run 17");
  casbook_outcome held = {.size = sizeof held};
  CASBOOK_CHECK(!casbook_client_call(client, claim, NULL, &held));
  CASBOOK_CHECK(!call(claim) && last.fence->token == held.fence->token);
  claim->value = "A value has at most 64 bytes, and this one has a few more than that.";
  CASBOOK_CHECK(call(claim) == CASBOOK_BAD_ARGUMENT);
  claim->owner = claim->value = NULL;
  CASBOOK_CHECK(call(claim) == CASBOOK_LEASE_HELD);
  CASBOOK_CHECK(CASBOOK_CALL(CASBOOK_READ_ACCOUNT, .account = "bank", .owner = "me"));
  casbook_outcome_free(&held);
}

static void a_holder_waits_for_the_loss_of_its_lease(void) {
  casbook_outcome held = acquire("watched", 0);
  casbook_stop* stop = casbook_stop_new();
  casbook_stop_request(stop);
  CASBOOK_CHECK(!casbook_held_lease_wait_for_loss(held.lease, 1, NULL));
  CASBOOK_CHECK(!casbook_held_lease_wait_for_loss(held.lease, CASBOOK_FOREVER, stop));
  CASBOOK_CHECK(casbook_client_submit_loss_wait(client, NULL, 7, &last) == CASBOOK_BAD_ARGUMENT);
  CASBOOK_CHECK(casbook_client_submit_loss_wait(client, held.lease, 7, &last) == CASBOOK_PENDING);
  CASBOOK_CHECK(!CASBOOK_CALL(CASBOOK_RELEASE_LEASE, .lease = held.lease) && !collect(7));
  CASBOOK_CHECK(casbook_held_lease_wait_for_loss(held.lease, CASBOOK_FOREVER, NULL));
  casbook_stop_free(stop);
  casbook_outcome_free(&held);
}

static void freeing_an_outcome_releases_its_lease(void) {
  casbook_outcome first = acquire("pool", 2);
  casbook_outcome second = acquire("pool", 2);
  submit(CASBOOK_REQUEST(CASBOOK_ACQUIRE_LEASE, .name = "pool", .permits = 2,
                         .wait_ms = CASBOOK_FOREVER, .timeout_ms = CASBOOK_FOREVER),
         UINT64_MAX);
  casbook_outcome_free(&first);
  CASBOOK_CHECK(!first.lease && !collect(UINT64_MAX) && is_same(last.fence->lease, "pool"));
  casbook_outcome_free(&second);
}

static void* stop_soon(void* stop) {
  poll(NULL, 0, 50);  // The outcome is the same if the call has not begun yet.
  casbook_stop_request(stop);
  return NULL;
}

static void another_thread_stops_a_call(void) {
  casbook_stop* stop = casbook_stop_new();
  pthread_t thread;
  CASBOOK_CHECK(!pthread_create(&thread, NULL, stop_soon, stop));
  casbook_outcome_free(&last);
  CASBOOK_CHECK(casbook_client_call(client, &kEndlessWait, stop, &last) == CASBOOK_WAIT_CANCELLED);
  CASBOOK_CHECK(last.resolution == CASBOOK_UNRESOLVED && !pthread_join(thread, NULL));
  CASBOOK_CHECK(last.must_retry);
  casbook_stop_free(stop);
}

static void cancelling_and_closing_end_submitted_requests(void) {
  struct pollfd ready = {.fd = casbook_client_descriptor(client), .events = POLLIN};
  casbook_outcome held = acquire("last", 0);
  submit(&kEndlessWait, 1);
  submit(&kEndlessWait, 2);
  CASBOOK_CHECK(casbook_client_submit(client, &kEndlessWait, 3, &last) == CASBOOK_BACKPRESSURE);
  CASBOOK_CHECK(last.tag == 3 && last.resolution == CASBOOK_UNRESOLVED && poll(&ready, 1, 0) == 0);
  CASBOOK_CHECK(last.must_retry);
  casbook_client_cancel(client, 2);
  CASBOOK_CHECK(poll(&ready, 1, -1) == 1 && collect(2) == CASBOOK_WAIT_CANCELLED &&
                last.must_retry);
  casbook_client_close(client);
  CASBOOK_CHECK(collect(1) && last.resolution == CASBOOK_UNRESOLVED && !last.must_retry);
  CASBOOK_CHECK(pay(payment_of("sale")) && last.resolution == CASBOOK_UNRESOLVED &&
                !last.must_retry);
  casbook_client_free(client);
  CASBOOK_CHECK(casbook_held_lease_state(held.lease, NULL) >= CASBOOK_ENDED);
  casbook_outcome_free(&held);
}

int main(int argc, char** argv) {
  CASBOOK_CHECK(argc == 3);
  const casbook_client_options options = {.size = sizeof options, .queue = 2, .directory = argv[2]};
  CASBOOK_CHECK(!casbook_client_open(argv[1], &options, &client, &last));
  accounts_are_opened_changed_and_closed();
  a_payment_is_paid_once_and_found();
  linked_payments_appear_in_pages();
  settings_are_read();
  a_hold_has_its_ttl();
  a_lease_guards_until_it_is_released();
  only_the_owner_reenters();
  a_holder_waits_for_the_loss_of_its_lease();
  freeing_an_outcome_releases_its_lease();
  another_thread_stops_a_call();
  cancelling_and_closing_end_submitted_requests();
  return 0;
}
