// Makes one call of a C client or session without any option. plain_callers.py describes its use.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <casbook/c.h>
#include <casbook/c_client.h>

static void print_failure(int is_declined, int code) {
  printf("%s %s\n", is_declined ? "declined" : "unresolved", casbook_code_name(code));
}

static void open_through_client(casbook_client* client, char** call, casbook_outcome* outcome) {
  const casbook_money none = {.decimal = "none"};
  const casbook_bounds unbounded = {.min = &none};
  const casbook_client_request request = {.size = sizeof request,
                                          .type = CASBOOK_OPEN_ACCOUNT,
                                          .account = call[1],
                                          .ledger = "EUR",
                                          .bounds = call[2] ? &unbounded : nullptr};
  if (casbook_client_call(client, &request, nullptr, outcome) == CASBOOK_OK) puts("opened");
}

static void pay_through_client(casbook_client* client, char** call, casbook_outcome* outcome) {
  const casbook_money amount = {.units = strtoll(call[4], nullptr, 10)};
  const casbook_leg legs[] = {
      {.size = sizeof *legs, .side = CASBOOK_DEBIT, .account = call[2], .amount = amount},
      {.size = sizeof *legs, .side = CASBOOK_CREDIT, .account = call[3], .amount = amount}};
  const casbook_transfer transfer = {.size = sizeof transfer,
                                     .id = call[1],
                                     .ledger = "EUR",
                                     .postings = legs,
                                     .posting_count = 2};
  const casbook_client_request request = {
      .size = sizeof request, .type = CASBOOK_TRANSFER, .transfers = &transfer};
  if (casbook_client_call(client, &request, nullptr, outcome) == CASBOOK_OK)
    puts(outcome->replayed ? "replayed" : "paid");
}

static void call_client(const char* book, const char* directory, char** call) {
  const casbook_client_options place = {.size = sizeof place, .directory = directory};
  casbook_outcome outcome = {.size = sizeof outcome};
  casbook_client* client = nullptr;
  if (casbook_client_open(book, &place, &client, &outcome) == CASBOOK_OK)
    (strcmp(call[0], "open") == 0 ? open_through_client : pay_through_client)(client, call,
                                                                              &outcome);
  if (outcome.code) print_failure(outcome.resolution == CASBOOK_DECLINED, (int)outcome.code);
  casbook_outcome_free(&outcome);
  casbook_client_free(client);
}

static int open_in_session(casbook_session* session, char** call) {
  const casbook_terms unbounded = {.size = sizeof unbounded, .flags = CASBOOK_NO_MIN};
  casbook_account account;
  const int code =
      casbook_open_account(session, call[1], "EUR", call[2] ? &unbounded : nullptr, &account);
  if (!code) puts("opened");
  return code;
}

static int pay_in_session(casbook_book* book, casbook_session* session, char** call) {
  const int64_t amount = strtoll(call[4], nullptr, 10);
  casbook_posting postings[] = {{.side = CASBOOK_DEBIT, .amount = amount},
                                {.side = CASBOOK_CREDIT, .amount = amount}};
  const casbook_payment payment = {
      .size = sizeof payment, .id = call[1], .postings = postings, .posting_count = 2};
  casbook_receipt receipt = {.size = sizeof receipt};
  int code = casbook_find_account(book, call[2], &postings[0].account);
  if (!code) code = casbook_find_account(book, call[3], &postings[1].account);
  if (!code) code = casbook_pay(session, &payment, &receipt);
  if (!code) puts(receipt.replayed ? "replayed" : "paid");
  return code;
}

static void call_session(const char* name, const char* directory, char** call) {
  casbook_book* book = nullptr;
  casbook_session* session = nullptr;
  int code = casbook_attach(name, directory, &book);
  if (!code) code = casbook_session_open(book, &session);
  if (!code)
    code = strcmp(call[0], "open") == 0 ? open_in_session(session, call)
                                        : pay_in_session(book, session, call);
  if (code) {
    casbook_error error = {.size = sizeof error};
    casbook_last_error(&error);
    print_failure(error.recorded != 0, code);
  }
  if (session) casbook_session_close(session);
  if (book) casbook_detach(book);
}

int main(int argc, char** argv) {
  if (argc < 6) return 2;
  (strcmp(argv[1], "client") == 0 ? call_client : call_session)(argv[2], argv[3], argv + 4);
  return 0;
}
