// What the tests of <casbook/c_client.h> share. Each is run as `PROGRAM BOOK_OR_URL DIRECTORY`, on
// a book with the empty accounts bank, alice and bob in EUR.
#pragma once
// NOLINTBEGIN(modernize-use-nullptr): this is C

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <casbook/c_client.h>

#define CASBOOK_CHECK(holds) \
  ((holds) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, last.message), exit(1)))
// Takes the type, and then designated fields.
#define CASBOOK_REQUEST(...) \
  (&(casbook_client_request){.size = sizeof(casbook_client_request), .type = __VA_ARGS__})
#define CASBOOK_CALL(...) call(CASBOOK_REQUEST(__VA_ARGS__))

static casbook_client* client;
static casbook_outcome last = {.size = sizeof last};
static const casbook_leg kLegs[] = {
    {.size = sizeof(casbook_leg), .side = CASBOOK_DEBIT, .account = "bank", .amount = {250, NULL}},
    {.side = CASBOOK_CREDIT, .account = "alice", .amount = {0, "2.50"}}};
static const char* const kIdleAccount = "bob";
static const casbook_client_request kEndlessWait = {.size = sizeof kEndlessWait,
                                                    .type = CASBOOK_FOLLOW_PAYMENTS,
                                                    .cursor = "0",
                                                    .accounts = &kIdleAccount,
                                                    .account_count = 1,
                                                    .wait_ms = CASBOOK_FOREVER};

static inline int is_same(const char* text, const char* other) { return strcmp(text, other) == 0; }

static inline casbook_transfer payment_of(const char* id) {
  return (casbook_transfer){.size = sizeof(casbook_transfer),
                            .id = id,
                            .ledger = "EUR",
                            .postings = kLegs,
                            .posting_count = 2};
}

static inline int call(const casbook_client_request* request) {
  casbook_outcome_free(&last);
  const int code = casbook_client_call(client, request, NULL, &last);
  CASBOOK_CHECK(code == last.code && (code == CASBOOK_OK) == (last.resolution == CASBOOK_PAID));
  CASBOOK_CHECK(last.resolution == CASBOOK_UNRESOLVED || !last.must_retry);
  return code;
}

static inline int pay(casbook_transfer transfer) {
  const casbook_client_request request = {
      .size = sizeof request, .type = CASBOOK_TRANSFER, .transfers = &transfer};
  return call(&request);
}

static inline const casbook_account_view* read_account(const char* account) {
  const casbook_client_request request = {
      .size = sizeof request, .type = CASBOOK_READ_ACCOUNT, .account = account};
  CASBOOK_CHECK(!call(&request));
  return last.account;
}

// Submits a request that cannot end at once.
static inline void submit(const casbook_client_request* request, uint64_t tag) {
  casbook_outcome_free(&last);
  CASBOOK_CHECK(casbook_client_submit(client, request, tag, &last) == CASBOOK_PENDING);
  CASBOOK_CHECK(last.resolution == CASBOOK_UNRESOLVED);
}

static inline int collect(uint64_t tag) {
  uint32_t count = 0;
  casbook_outcome_free(&last);
  CASBOOK_CHECK(!casbook_client_collect(client, CASBOOK_FOREVER, &last, 1, &count));
  CASBOOK_CHECK(count == 1 && last.tag == tag);
  return last.code;
}
// NOLINTEND(modernize-use-nullptr)
