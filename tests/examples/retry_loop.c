// A retry loop around a session in C, as programs of release 0.3 have it.
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <time.h>

#include <casbook/c.h>

struct Payer {
  const char *directory, *name;
  casbook_book* book;
  casbook_session* session;
};

struct Transfer {
  char id[129], from[65], to[65];
  int64_t amount;  // minor units
};

// After a conflict, a different payment may have been made under this ID.
static int is_refusal(int code) {
  return casbook_code_settles(code) && code != CASBOOK_PAYMENT_CONFLICT;
}

static void detach(struct Payer* payer) {
  casbook_session_close(payer->session);
  casbook_detach(payer->book);
  payer->session = NULL;
  payer->book = NULL;
}

static int attempt(struct Payer* payer, const struct Transfer* transfer) {
  casbook_posting postings[] = {{.side = CASBOOK_DEBIT, .amount = transfer->amount},
                                {.side = CASBOOK_CREDIT, .amount = transfer->amount}};
  const casbook_payment payment = {.size = sizeof payment,
                                   .id = transfer->id,
                                   .level = CASBOOK_DURABLE,
                                   .postings = postings,
                                   .posting_count = 2};
  int code = CASBOOK_OK;
  if (!payer->book) code = casbook_attach(payer->name, payer->directory, &payer->book);
  if (!code && !payer->session) code = casbook_session_open(payer->book, &payer->session);
  if (!code) code = casbook_find_account(payer->book, transfer->from, &postings[0].account);
  if (!code) code = casbook_find_account(payer->book, transfer->to, &postings[1].account);
  if (!code) code = casbook_pay(payer->session, &payment, NULL);
  return code;
}

static int pay(struct Payer* payer, const struct Transfer* transfer) {
  const time_t deadline = time(NULL) + 30;
  for (int pause_ms = 10;; pause_ms = pause_ms < 250 ? 2 * pause_ms : 500) {
    const int code = attempt(payer, transfer);
    if (code == CASBOOK_BOOK_MOVED) detach(payer);
    if (code == CASBOOK_OK || !casbook_code_is_transient(code) || time(NULL) >= deadline)
      return code;
    fprintf(stderr, "retrying: %s\n", casbook_message());
    poll(NULL, 0, pause_ms);
  }
}

int main(int argc, char** argv) {
  if (argc != 3) {
    fputs("usage: pay DIRECTORY NAME <PAYMENTS\n", stderr);
    return 2;
  }
  struct Payer payer = {.directory = argv[1], .name = argv[2]};
  struct Transfer next;
  while (scanf("%128s %64s %64s %" SCNd64, next.id, next.from, next.to, &next.amount) == 4) {
    const int code = pay(&payer, &next);
    if (code == CASBOOK_OK) {
      printf("%s paid\n", next.id);
    } else {
      printf("%s %s %s\n", next.id, is_refusal(code) ? "refused" : "unresolved",
             casbook_code_name(code));
    }
    fflush(stdout);
  }
  detach(&payer);
  return 0;
}
