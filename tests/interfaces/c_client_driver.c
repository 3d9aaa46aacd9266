// Calls the client's C interface for clients.py, which describes the input and the output.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <casbook/c_client.h>

enum { kWordBytes = 256, kWordsMax = 1024, kListMax = 16, kTimeoutMs = 60000 };

typedef struct {
  casbook_money amount;
  casbook_fence guard;
  casbook_leg postings[kListMax];
} TransferParts;

static const char* const kKinds[] = {"payment",   "capture",     "refund",     "hold",
                                     "hold_void", "hold_expiry", "hold_change"};
static const char* const kHoldStates[] = {"", "open", "captured", "voided", "expired"};

// A word stays valid for longer than its call.
static const char* read_word(void) {
  static char words[kWordsMax][kWordBytes];
  static size_t count;
  char* word = words[count++ % kWordsMax];
  if (!fgets(word, kWordBytes, stdin)) exit(0);
  word[strcspn(word, "\n")] = 0;
  return word;
}

static int64_t read_number(void) { return strtoll(read_word(), nullptr, 10); }

static uint32_t read_kind(void) {
  const char* name = read_word();
  for (uint32_t kind = 0; kind <= CASBOOK_KIND_HOLD_CHANGE; ++kind)
    if (strcmp(kKinds[kind], name) == 0) return kind;
  abort();
}

static casbook_leg read_leg(void) {
  casbook_leg leg = {.size = sizeof leg, .account = read_word()};
  const int64_t amount = read_number();
  leg.side = amount < 0 ? CASBOOK_DEBIT : CASBOOK_CREDIT;
  leg.amount.units = llabs(amount);
  return leg;
}

static casbook_transfer read_transfer(TransferParts* parts) {
  casbook_transfer transfer = {
      .size = sizeof transfer, .postings = parts->postings, .guards = &parts->guard};
  transfer.kind = read_kind();
  transfer.flags = (uint32_t)read_number();
  transfer.id = read_word();
  transfer.ledger = read_word();
  transfer.related = read_word();
  transfer.reference = read_word();
  transfer.code = (uint32_t)read_number();
  transfer.ttl_ms = transfer.kind == CASBOOK_KIND_HOLD ? CASBOOK_FOREVER : 0;
  parts->amount.units = read_number();
  transfer.amount = parts->amount.units ? &parts->amount : nullptr;
  transfer.original = (uint64_t)read_number();
  parts->guard.lease = read_word();
  parts->guard.token = (uint64_t)read_number();
  transfer.guard_count = parts->guard.lease[0] != 0;
  transfer.posting_count = (uint32_t)read_number();
  for (uint32_t i = 0; i < transfer.posting_count; ++i) parts->postings[i] = read_leg();
  return transfer;
}

static void read_transfers(casbook_client_request* request) {
  static casbook_transfer transfers[kListMax];
  static TransferParts parts[kListMax];
  request->transfers = transfers;
  request->transfer_count = (uint32_t)read_number();
  request->type = request->transfer_count > 1 ? CASBOOK_LINKED : CASBOOK_TRANSFER;
  for (uint32_t i = 0; i < request->transfer_count; ++i) transfers[i] = read_transfer(&parts[i]);
}

static void read_paged_request(const char* call, casbook_client_request* request) {
  static const char* account;
  account = read_word();
  if (strcmp(call, "follow") == 0) {
    request->type = CASBOOK_FOLLOW_PAYMENTS;
    request->accounts = &account;
    request->account_count = 1;
  } else {
    request->type = strcmp(call, "holds") == 0 ? CASBOOK_LIST_HOLDS : CASBOOK_READ_STATEMENT;
    request->account = account;
  }
  if (request->type == CASBOOK_READ_STATEMENT) request->from_ms = read_number();
  request->cursor = read_word();
  request->count = (uint32_t)read_number();
}

static casbook_client_request read_request(void) {
  casbook_client_request request = {.size = sizeof request};
  const char* call = read_word();
  if (strcmp(call, "send") == 0) {
    read_transfers(&request);
  } else if (strcmp(call, "funds") == 0) {
    request.type = CASBOOK_READ_ACCOUNT;
    request.account = read_word();
  } else if (strcmp(call, "hold") == 0 || strcmp(call, "find") == 0) {
    request.type = strcmp(call, "hold") == 0 ? CASBOOK_READ_HOLD : CASBOOK_FIND_PAYMENT;
    request.id = read_word();
  } else {
    read_paged_request(call, &request);
  }
  return request;
}

static void put_number(const char* name, int64_t value) { printf("%s=%" PRId64 "\t", name, value); }

static void put_text(const char* name, const char* value) { printf("%s=%s\t", name, value); }

static void put_paid(const casbook_outcome* paid) {
  put_number("replayed", paid->replayed);
  put_number("position", (int64_t)paid->position);
  if (paid->moved >= 0) put_number("moved", paid->moved);
}

static void put_hold(const casbook_hold_view* hold) {
  put_text("id", hold->id);
  put_text("account", hold->account);
  put_number("amount", hold->amount);
  put_text("state", kHoldStates[hold->state]);
  put_number("captured", hold->captured);
}

static void put_payment(const casbook_payment_view* payment) {
  put_text("id", payment->id);
  put_text("outcome", payment->refusal ? casbook_code_name((int)payment->refusal) : "executed");
  put_number("position", (int64_t)payment->position);
  put_text("kind", kKinds[payment->kind]);
  put_text("related", payment->related);
  put_text("reference", payment->reference);
  put_number("code", payment->code);
  for (uint32_t i = 0; i < payment->posting_count; ++i) {
    const casbook_posting_view* posting = payment->postings[i];
    put_text("account", posting->account);
    put_number("amount", posting->side == CASBOOK_DEBIT ? -posting->amount : posting->amount);
    if (posting->refunded) put_number("refunded", *posting->refunded);
  }
  for (uint32_t i = 0; i < payment->effect_count; ++i) {
    const casbook_effect_view* effect = payment->effects[i];
    put_number("change", effect->change);
    put_number("held_change", effect->held_change);
    put_number("available", effect->available);
    if (effect->held) put_number("held", *effect->held);
  }
}

static void put_answer(const casbook_client_request* request, const casbook_outcome* outcome) {
  if (request->type == CASBOOK_TRANSFER) put_paid(outcome);
  if (outcome->account) {
    put_number("available", outcome->account->available);
    put_number("held", outcome->account->held);
  }
  for (uint32_t i = 0; i < outcome->count; ++i) {
    if (outcome->linked) put_paid(outcome->linked[i]);
    if (outcome->holds) put_hold(outcome->holds[i]);
    if (outcome->payments) put_payment(outcome->payments[i]);
    puts("");
  }
  if (request->cursor) put_text("next", outcome->next ? outcome->next : "");
}

static void put_error(const casbook_outcome* outcome) {
  put_text("error", casbook_code_name(outcome->code));
  put_text("resolution", outcome->resolution == CASBOOK_DECLINED ? "declined" : "unresolved");
  put_number("recorded", outcome->recorded);
  put_number("replayed", outcome->replayed);
  put_number("position", (int64_t)outcome->position);
  if (outcome->posting >= 0) put_number("posting", outcome->posting);
  if (outcome->payment >= 0) put_number("member", outcome->payment);
  put_text("message", outcome->message);
}

// Blocks and submits in turn.
static void run(casbook_client* client, const casbook_client_request* request, uint64_t turn,
                casbook_outcome* outcome) {
  if (turn % 2 == 0) {
    casbook_client_call(client, request, nullptr, outcome);
  } else if (casbook_client_submit(client, request, turn, outcome) == CASBOOK_PENDING) {
    uint32_t count = 0;
    casbook_client_collect(client, CASBOOK_FOREVER, outcome, 1, &count);
    if (count != 1 || outcome->tag != turn) abort();
  }
}

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const casbook_client_options options = {
      .size = sizeof options, .timeout_ms = kTimeoutMs, .directory = argv[2]};
  casbook_client* client = nullptr;
  casbook_outcome outcome = {.size = sizeof outcome};
  if (casbook_client_open(argv[1], &options, &client, &outcome)) {
    fprintf(stderr, "%s\n", outcome.message);
    return 1;
  }
  for (uint64_t turn = 0;; ++turn) {
    const casbook_client_request request = read_request();
    run(client, &request, turn, &outcome);
    if (outcome.resolution == CASBOOK_PAID)
      put_answer(&request, &outcome);
    else
      put_error(&outcome);
    casbook_outcome_free(&outcome);
    puts("\nend");
    fflush(stdout);
  }
}
