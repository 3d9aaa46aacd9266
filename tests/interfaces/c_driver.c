// Calls the C interface for libraries.py, which describes the input and the output.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <casbook/c.h>

enum { kWordBytes = 256, kListMax = 16, kPageLines = 7, kTimeoutMs = 60000 };

typedef struct {
  char id[kWordBytes];
  char related[kWordBytes];
  char reference[kWordBytes];
  int64_t amount;
  casbook_guard guard;
  casbook_posting postings[kListMax];
  casbook_payment payment;
  casbook_payment_info original;
} Member;

static casbook_book* book;
static casbook_session* session;

static char* read_word(char* word) {
  if (!fgets(word, kWordBytes, stdin)) exit(0);
  word[strcspn(word, "\n")] = 0;
  return word;
}

static int64_t read_number(void) {
  char word[kWordBytes];
  return strtoll(read_word(word), nullptr, 10);
}

static int read_account(casbook_account* account) {
  char word[kWordBytes];
  return casbook_find_account(book, read_word(word), account);
}

static void put_number(const char* name, int64_t value) { printf("%s=%" PRId64 "\t", name, value); }

static void put_text(const char* name, const char* value) { printf("%s=%s\t", name, value); }

static void put_account(casbook_account account) {
  casbook_account_info info = {.size = sizeof info};
  if (casbook_describe_account(book, account, &info)) abort();
  put_text("account", info.id);
}

static void put_payment(const casbook_payment_info* info) {
  put_text("id", info->whole_id);
  put_text("outcome", info->refusal ? casbook_code_name((int)info->refusal) : "executed");
  put_number("position", (int64_t)info->position);
  put_number("kind", info->kind);
  put_text("related", info->whole_related);
  put_text("reference", info->reference);
  put_number("code", info->code);
  for (uint64_t i = 0; i < info->posting_count; ++i) {
    const casbook_posting* posting = &info->postings[i];
    put_account(posting->account);
    put_number("amount", posting->side == CASBOOK_DEBIT ? -posting->amount : posting->amount);
  }
}

// Reads the whole request, even if it returns an error.
static int read_request(Member* member, casbook_request* request) {
  casbook_payment* payment = &member->payment;
  *payment = (casbook_payment){.size = sizeof *payment, .timeout_ms = kTimeoutMs};
  *request = (casbook_request){.size = sizeof *request, .payment = payment};
  request->kind = (uint32_t)read_number();
  request->flags = (uint32_t)read_number();
  if (request->kind == CASBOOK_KIND_HOLD) request->ttl_ms = CASBOOK_FOREVER;
  payment->id = read_word(member->id);
  if (*read_word(member->related)) request->related = member->related;
  payment->reference = read_word(member->reference);
  payment->code = (uint32_t)read_number();
  member->amount = read_number();
  if (member->amount) request->amount = &member->amount;
  member->guard.place = (uint64_t)read_number();
  member->guard.token = (uint64_t)read_number();
  payment->guards = &member->guard;
  payment->guard_count = member->guard.token != 0;
  payment->postings = member->postings;
  payment->posting_count = (uint32_t)read_number();
  if (payment->posting_count > kListMax) abort();
  int error = 0;
  for (uint32_t i = 0; i < payment->posting_count; ++i) {
    const int code = read_account(&member->postings[i].account);
    if (code) error = code;
    const int64_t amount = read_number();
    member->postings[i].side = amount < 0 ? CASBOOK_DEBIT : CASBOOK_CREDIT;
    member->postings[i].amount = llabs(amount);
  }
  const uint64_t position = (uint64_t)read_number();
  if (error || !position) return error;
  member->original = (casbook_payment_info){.size = sizeof member->original};
  request->original = &member->original;
  return casbook_find_payment(book, member->related, position, kTimeoutMs, &member->original);
}

// Prefers the function for the request's kind, because the Python package calls casbook_submit().
static int send_one(const casbook_request* request, casbook_receipt* receipt) {
  if (request->flags) return casbook_submit(session, request, receipt);
  switch (request->kind) {
    case CASBOOK_KIND_PAYMENT:
      return casbook_pay(session, request->payment, receipt);
    case CASBOOK_KIND_HOLD:
      return casbook_hold(session, request->ttl_ms, request->payment, receipt);
    case CASBOOK_KIND_CAPTURE:
      return casbook_capture(session, request->related, request->payment, receipt);
    case CASBOOK_KIND_REFUND:
      return casbook_refund(session, request->related, request->amount, request->original,
                            request->payment, receipt);
    default:
      return casbook_submit(session, request, receipt);
  }
}

static int run_send(void) {
  Member members[kListMax];
  casbook_request requests[kListMax];
  casbook_receipt receipts[kListMax] = {{.size = sizeof receipts[0]}};
  const uint32_t count = (uint32_t)read_number();
  if (count == 0 || count > kListMax) abort();
  int error = 0;
  for (uint32_t i = 0; i < count; ++i) {
    const int code = read_request(&members[i], &requests[i]);
    if (!error) error = code;
  }
  if (error) return error;
  error = count == 1 ? send_one(requests, receipts)
                     : casbook_submit_linked(session, requests, count, receipts);
  for (uint32_t i = 0; !error && i < count; ++i) {
    put_number("replayed", receipts[i].replayed);
    put_number("position", (int64_t)receipts[i].position);
    if (receipts[i].moved_known) put_number("moved", receipts[i].moved);
    for (uint64_t j = 0; j < receipts[i].available_count; ++j)
      put_number("available", receipts[i].available[j]);
    puts("");
  }
  return error;
}

static int run_funds(const char* id) {
  casbook_account account;
  casbook_funds funds = {.size = sizeof funds};
  int error = casbook_find_account(book, id, &account);
  if (!error) error = casbook_balances(book, &account, 1, &funds);
  put_number("available", funds.available);
  put_number("held", funds.held);
  return error;
}

static int run_hold(const char* id) {
  casbook_hold_info hold = {.size = sizeof hold};
  const int error = casbook_lookup_hold(book, id, &hold);
  if (error) return error;
  put_account(hold.account);
  put_number("amount", hold.amount);
  put_number("state", hold.state);
  put_number("captured", hold.captured);
  return 0;
}

static int run_find(const char* id, int is_recent) {
  casbook_payment_info info = {.size = sizeof info};
  const int error =
      is_recent ? casbook_lookup(book, id, &info)
                : casbook_find_payment(book, id, (uint64_t)read_number(), kTimeoutMs, &info);
  if (!error) put_payment(&info);
  return error;
}

static int run_statement(const char* id) {
  casbook_statement_query query = {
      .size = sizeof query, .limit = kPageLines, .timeout_ms = kTimeoutMs};
  query.from_ms = read_number();
  casbook_account account;
  int error = casbook_find_account(book, id, &account);
  while (!error) {
    casbook_payment_info lines[kPageLines + 31] = {{.size = sizeof lines[0]}};
    uint32_t count = 0;
    error = casbook_statement(book, account, &query, lines, kPageLines + 31, &count, &query.cursor);
    for (uint32_t i = 0; !error && i < count; ++i) {
      put_payment(&lines[i]);
      put_number("change", lines[i].change);
      put_number("held_change", lines[i].held_change);
      put_number("available", lines[i].available);
      put_number("held", lines[i].held);
      puts("");
    }
    if (query.cursor == 0) break;
  }
  return error;
}

static int run(const char* call) {
  if (strcmp(call, "send") == 0) return run_send();
  char id[kWordBytes];
  read_word(id);
  if (strcmp(call, "void") == 0) return casbook_void(session, id, CASBOOK_BEST, kTimeoutMs);
  if (strcmp(call, "funds") == 0) return run_funds(id);
  if (strcmp(call, "hold") == 0) return run_hold(id);
  if (strcmp(call, "lookup") == 0) return run_find(id, 1);
  if (strcmp(call, "find") == 0) return run_find(id, 0);
  if (strcmp(call, "statement") == 0) return run_statement(id);
  abort();
}

static void put_error(int code) {
  casbook_error error = {.size = sizeof error};
  casbook_last_error(&error);
  put_text("\nerror", casbook_code_name(code));
  put_number("recorded", error.recorded);
  put_number("replayed", error.replayed);
  put_number("position", (int64_t)error.position);
  if (error.posting >= 0) put_number("posting", error.posting);
  if (error.payment >= 0) put_number("member", error.payment);
}

int main(int argc, char** argv) {
  if (argc != 3 || casbook_attach(argv[1], argv[2], &book) ||
      casbook_session_open(book, &session)) {
    fprintf(stderr, "c_driver BOOK DIRECTORY: %s\n", casbook_message());
    return 1;
  }
  for (;;) {
    char call[kWordBytes];
    const int code = run(read_word(call));
    if (code) put_error(code);
    puts("\nend");
    fflush(stdout);
  }
}
