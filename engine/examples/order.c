// Makes one payment in the manual's example book, with the client for C.
#include <stdio.h>

#include <casbook/c_client.h>

int main(void) {
  const casbook_leg legs[] = {
      {.size = sizeof(casbook_leg), .side = CASBOOK_DEBIT, .account = "bank", .amount.units = 250},
      {.size = sizeof(casbook_leg),
       .side = CASBOOK_CREDIT,
       .account = "alice",
       .amount.decimal = "2.50"}};
  const casbook_transfer order = {
      .size = sizeof order, .id = "order-c", .ledger = "EUR", .postings = legs, .posting_count = 2};
  const casbook_client_request request = {
      .size = sizeof request, .type = CASBOOK_TRANSFER, .transfers = &order};
  casbook_outcome outcome = {.size = sizeof outcome};
  casbook_client* shop = NULL;
  if (casbook_client_open("shop", NULL, &shop, &outcome) != CASBOOK_OK) {
    puts(outcome.message);
    return 1;
  }
  casbook_client_call(shop, &request, NULL, &outcome);
  if (outcome.resolution == CASBOOK_PAID)
    puts("paid");
  else if (outcome.resolution == CASBOOK_DECLINED)
    printf("declined: %s\n", outcome.message);
  else
    printf("%s: %s\n", outcome.must_retry ? "send it again later" : "needs attention",
           outcome.message);
  casbook_client_free(shop);
  return outcome.resolution != CASBOOK_PAID;
}
