// Retries the payment "p" of 1.00 from bank to alice, in the book "b" of a group that has only
// bank.
//
//   group_retries DIRECTORY
#include <casbook/c.h>
#include <inttypes.h>
#include <stdio.h>

static void print_route(casbook_book* book, const char* id) {
  uint32_t slot = 0, group = 0, here = 0;
  if (casbook_route(book, id, &slot, &group, &here) != 0) puts(casbook_message());
  printf("%s %" PRIu32 " %" PRIu32 " %" PRIu32 "\n", id, slot, group, here);
}

static void retry(casbook_session* session, casbook_account payer, casbook_account payee) {
  const casbook_posting postings[] = {{payer, CASBOOK_DEBIT, 100}, {payee, CASBOOK_CREDIT, 100}};
  const casbook_payment payment = {
      .size = sizeof payment, .id = "p", .postings = postings, .posting_count = 2};
  casbook_receipt receipt = {.size = sizeof receipt};
  if (casbook_pay(session, &payment, &receipt) == 0)
    printf("%" PRId64 "\n", receipt.time_ms);
  else
    puts(casbook_message());
}

int main(int count, char** words) {
  casbook_book* book = NULL;
  casbook_session* session = NULL;
  casbook_account bank, alice;
  if (count != 2 || casbook_attach("b", words[1], &book) != 0 ||
      casbook_session_open(book, &session) != 0 || casbook_find_account(book, "bank", &bank) != 0 ||
      casbook_remote_account("alice", &alice) != 0) {
    fprintf(stderr, "%s\n", casbook_message());
    return 1;
  }
  print_route(book, "alice");
  print_route(book, "bank");
  retry(session, bank, alice);
  retry(session, bank, (casbook_account){UINT32_MAX, bank.ledger});
  casbook_session_close(session);
  casbook_detach(book);
  return 0;
}
