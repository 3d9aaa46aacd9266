// Makes one payment from C, and retries it with the same payment ID while the error is transient.
//
//   cc pay.c $(pkg-config --cflags --libs casbook) -o pay && ./pay shop order-17 alice bob 25.00
#include <stdio.h>
#include <stdlib.h>

#include <poll.h>

#include <casbook/c.h>

enum { BOOK = 1, ID, FROM, TO, AMOUNT, WORDS };

// Attaches for each attempt, which also handles book_moved. A service would keep its session.
static int try_to_pay(char** words, casbook_receipt* receipt) {
  casbook_book* book = NULL;
  casbook_session* session = NULL;
  casbook_account_info payer = {.size = sizeof payer};
  casbook_posting postings[] = {{.side = CASBOOK_DEBIT}, {.side = CASBOOK_CREDIT}};
  const casbook_payment payment = {
      .size = sizeof payment, .id = words[ID], .postings = postings, .posting_count = 2};
  int code = casbook_attach(words[BOOK], getenv("CASBOOK_DIR"), &book);
  if (!code) code = casbook_session_open(book, &session);
  if (!code) code = casbook_find_account(book, words[FROM], &postings[0].account);
  if (!code) code = casbook_find_account(book, words[TO], &postings[1].account);
  if (!code) code = casbook_describe_account(book, postings[0].account, &payer);
  if (!code) code = casbook_parse_amount(words[AMOUNT], payer.scale, &postings[0].amount);
  postings[1].amount = postings[0].amount;
  if (!code) code = casbook_pay(session, &payment, receipt);  // durable, if a daemon keeps the book
  casbook_session_close(session);
  casbook_detach(book);
  return code;
}

int main(int count, char** words) {
  if (count != WORDS) {
    fputs("usage: pay BOOK ID FROM TO AMOUNT\n", stderr);
    return 2;
  }
  int may_be_paid = 0;
  for (int pause_ms = 10; pause_ms < 30000; pause_ms *= 2) {
    casbook_receipt receipt = {.size = sizeof receipt};
    const int code = try_to_pay(words, &receipt);
    if (code == CASBOOK_OK) {
      puts(receipt.replayed ? "paid before" : "paid");
      return 0;
    }
    fprintf(stderr, "%s\n", casbook_message());
    may_be_paid |= code == CASBOOK_OUTCOME_UNKNOWN;
    // Neither code means that nothing was paid. 5: look the ID up before you use another one.
    if (code == CASBOOK_PAYMENT_CONFLICT || code == CASBOOK_PAYMENT_TOO_OLD) return 5;
    if (casbook_code_retry(code) == CASBOOK_RETRY_NEVER) return 1;
    if (casbook_code_retry(code) != CASBOOK_RETRY_NOW && code != CASBOOK_BOOK_MOVED) break;
    poll(NULL, 0, pause_ms);
  }
  return may_be_paid ? 4 : 1;  // 4: the outcome is unknown, so run it again with the same ID
}
