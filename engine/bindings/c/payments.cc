// Payments, holds and refunds for C.
#include "c/boundary.h"

namespace casbook::bindings {

namespace {

Posting posting_of(const casbook_posting& posting) {
  const auto& [account, side, amount] = posting;
  expect(side == CASBOOK_DEBIT || side == CASBOOK_CREDIT, "side",
         "CASBOOK_DEBIT or CASBOOK_CREDIT");
  return {account_of(account), side == CASBOOK_DEBIT ? Side::debit : Side::credit, amount};
}

Payment payment_of(const casbook_payment& asked) {
  expect(asked.posting_count <= kPaymentPostingsMax, "postings", "at most 8");
  expect(asked.guard_count <= kPaymentGuardsMax, "guards", "at most 4");
  Payment payment(PaymentId{id_of(asked.id, "payment.id")});
  payment.code(asked.code).user_data(asked.user_data[0], asked.user_data[1]);
  if (asked.reference) payment.reference(asked.reference);
  for (uint32_t i = 0; i < asked.posting_count; ++i)
    payment.add(posting_of(given(asked.postings, "postings")[i]));
  for (uint32_t i = 0; i < asked.guard_count; ++i) {
    const auto& [place, token] = given(asked.guards, "guards")[i];
    payment.guard({place, {token}});
  }
  return payment;
}

Until until_of(casbook_session* session, uint32_t level, uint32_t timeout_ms) {
  Until until{level_of(*given(session, "session")->book, level)};
  if (timeout_ms != 0) until.timeout = std::chrono::milliseconds(timeout_ms);
  return until;
}

casbook_receipt receipt_for_c(const Receipt& receipt) {
  casbook_receipt ours{.replayed = receipt.replayed,
                       .position = receipt.position.value,
                       .available_count = receipt.balances_known ? receipt.balance_count : 0,
                       .time_ms = receipt.time_ms};
  std::ranges::copy(receipt.available, ours.available);
  return ours;
}

casbook_result result_for_c(const Result<Receipt>& result) {
  if (result) {
    casbook_result ours{.replayed = result->replayed,
                        .position = result->position.value,
                        .available_count = result->balances_known ? result->balance_count : 0,
                        .time_ms = result->time_ms,
                        .posting = -1};
    std::ranges::copy(result->available, ours.available);
    return ours;
  }
  const Error& error = result.error();
  casbook_result ours{.code = static_cast<uint32_t>(error.code),
                      .recorded = error.recorded,
                      .replayed = error.replayed,
                      .position = error.position,
                      .time_ms = error.time_ms,
                      .posting = error.posting ? static_cast<int32_t>(*error.posting) : -1};
  put_text(ours.message, error.message());
  return ours;
}

struct PaymentList {
  std::vector<Payment> payments;
  Until until{Level::memory, {}};  // the highest level and longest timeout that any asks for
};

PaymentList list_of(casbook_session* session, const casbook_payment* payments, uint32_t count) {
  PaymentList list;
  list.payments.reserve(count);
  for (uint32_t i = 0; i < count; ++i) {
    const casbook_payment asked = take(payments, "payments", i);
    const Until until = until_of(session, asked.level, asked.timeout_ms);
    list.until.level = std::max(list.until.level, until.level);
    list.until.timeout = std::max(list.until.timeout, until.timeout);
    list.payments.push_back(payment_of(asked));
  }
  return list;
}

// The short field gets an ID that the book takes for the same, never a part of one.
template <class ShortField, class WholeField>
void put_id(ShortField& short_field, WholeField& whole_field, const ExternalId& id) {
  const std::string text = id.text();
  put_text(whole_field, text);
  put_text(short_field, id.has_digest() ? id.canonical().text() : text);
}

casbook_payment_info info_for_c(const PaymentInfo& info) {
  casbook_payment_info ours{.size = sizeof ours,
                            .refusal = info.executed ? 0 : static_cast<uint32_t>(info.refusal),
                            .kind = static_cast<uint32_t>(info.kind),
                            .code = info.code,
                            .position = info.position.value,
                            .posting_count = info.posting_count,
                            .user_data = {info.user_data[0], info.user_data[1]},
                            .time_ms = info.time_ms,
                            .incarnation = info.incarnation};
  for (uint32_t i = 0; i < info.posting_count; ++i) {
    const auto& [account, side, amount] = info.postings[i];
    ours.postings[i] = {for_c(account), CASBOOK_DEBIT + static_cast<uint64_t>(side), amount};
  }
  put_id(ours.id, ours.whole_id, info.id.value);
  put_id(ours.related, ours.whole_related, info.related.value);
  put_text(ours.reference, info.reference());
  put_text(ours.user, info.user());
  return ours;
}

PaymentInfo original_of(const casbook_payment_info& theirs) {
  expect(theirs.posting_count <= kPaymentPostingsMax && theirs.kind <= UINT8_MAX, "original",
         "an unchanged result of casbook_lookup()");
  const auto text_in = [](const auto& field) {
    return std::string_view(field, strnlen(field, sizeof field));
  };
  // The struct of an earlier release has only the short fields.
  const auto id_in = [&](const auto& short_field, const auto& whole_field) {
    return *PaymentId::parse(whole_field[0] != 0 ? text_in(whole_field) : text_in(short_field));
  };
  PaymentInfo info{.id = id_in(theirs.id, theirs.whole_id),
                   .executed = theirs.refusal == 0,
                   .position = {theirs.position},
                   .time_ms = theirs.time_ms,
                   .record_held = theirs.posting_count != 0,
                   .posting_count = static_cast<uint32_t>(theirs.posting_count),
                   .code = theirs.code,
                   .user_data = {theirs.user_data[0], theirs.user_data[1]},
                   .kind = static_cast<PaymentKind>(theirs.kind),
                   .incarnation = theirs.incarnation};
  for (uint32_t i = 0; i < info.posting_count; ++i)
    info.postings[i] = posting_of(theirs.postings[i]);
  if (theirs.related[0] != 0 || theirs.whole_related[0] != 0)
    info.related = id_in(theirs.related, theirs.whole_related);
  text_in(theirs.reference).copy(info.reference_bytes.data(), kReferenceBytesMax);
  return info;
}

// Runs send(Payment, Until) for all calls that have one receipt.
template <class Send>
int send_payment(casbook_session* session, const casbook_payment* payment, casbook_receipt* receipt,
                 Send send) {
  return answer([&] {
    const casbook_payment asked = take(payment, "payment");
    const Out out(receipt, "receipt");
    Result<Receipt> paid =
        send(payment_of(asked), until_of(session, asked.level, asked.timeout_ms));
    if (paid) out.put(receipt_for_c(*paid));
    return paid;
  });
}

}  // namespace

extern "C" {

CASBOOK_EXPORT int casbook_pay(casbook_session* session, const casbook_payment* payment,
                               casbook_receipt* receipt) {
  return send_payment(session, payment, receipt, [&](const Payment& ours, Until until) {
    if (until.level == Level::memory) {
      auto receipt_here = session->session.pay(ours);
      if (receipt_here || receipt_here.error().code != Code::not_leader) return receipt_here;
    }
    return session->session.pay(ours, until.level, until.timeout);
  });
}

CASBOOK_EXPORT int casbook_pay_linked(casbook_session* session, const casbook_payment* payments,
                                      uint32_t count, casbook_receipt* receipts) {
  return answer([&] {
    expect(count > 0 && count <= kLinkedPostingsMax / 2, "payments", "1 to 32");
    const Out out(receipts, "receipts");
    const PaymentList list = list_of(session, payments, count);
    auto paid = session->session.pay_linked(list.payments, list.until);
    for (uint32_t i = 0; paid && i < count; ++i) out.put(receipt_for_c((*paid)[i]), i);
    return paid;
  });
}

CASBOOK_EXPORT int casbook_pay_batch(casbook_session* session, const casbook_payment* payments,
                                     uint32_t count, casbook_result* results) {
  constexpr uint32_t kBatchPaymentsMax = 65'536;
  return answer([&] {
    expect(count <= kBatchPaymentsMax, "payments", "at most 65536");
    if (count == 0) return;
    const Out out(given(results, "results"), "results");
    // If the call fails as a whole, a zeroed result must not look like a receipt.
    for (uint32_t i = 0; i < count; ++i)
      out.put({.code = CASBOOK_OUTCOME_UNKNOWN, .posting = -1}, i);
    const PaymentList list = list_of(session, payments, count);
    std::vector<Result<Receipt>> paid(count, Code::outcome_unknown);
    session->session.pay_batch(list.payments, paid, list.until);
    for (uint32_t i = 0; i < count; ++i) out.put(result_for_c(paid[i]), i);
  });
}

CASBOOK_EXPORT int casbook_hold(casbook_session* session, int64_t ttl_ms,
                                const casbook_payment* payment, casbook_receipt* receipt) {
  const auto ttl = ttl_ms == CASBOOK_FOREVER ? kHoldForever : std::chrono::milliseconds(ttl_ms);
  return send_payment(session, payment, receipt, [&](const Payment& ours, Until until) {
    return session->session.hold(ours, ttl, until);
  });
}

CASBOOK_EXPORT int casbook_capture(casbook_session* session, const char* hold,
                                   const casbook_payment* payment, casbook_receipt* receipt) {
  return send_payment(session, payment, receipt, [&](const Payment& ours, Until until) {
    return session->session.capture({id_of(hold, "hold")}, ours, until);
  });
}

CASBOOK_EXPORT int casbook_void(casbook_session* session, const char* hold, uint32_t level,
                                uint32_t timeout_ms) {
  return answer([&] {
    return session_of(session).void_hold({id_of(hold, "hold")},
                                         until_of(session, level, timeout_ms));
  });
}

CASBOOK_EXPORT int casbook_refund(casbook_session* session, const char* of, const int64_t* amount,
                                  const casbook_payment_info* original,
                                  const casbook_payment* payment, casbook_receipt* receipt) {
  return send_payment(session, payment, receipt, [&](const Payment& ours, Until until) {
    Refund refund{.of = {id_of(of, "of")}};
    if (amount) refund.amount = *amount;
    if (original) refund.original = original_of(take(original, "original"));
    return session->session.refund(refund, ours, until);
  });
}

CASBOOK_EXPORT int casbook_lookup(casbook_book* book, const char* id, casbook_payment_info* info) {
  return answer(
      [&] { Out(info, "info").put(info_for_c(*book_of(book).lookup({id_of(id, "id")}))); });
}

CASBOOK_EXPORT int casbook_lookup_hold(casbook_book* book, const char* id,
                                       casbook_hold_info* info) {
  return answer([&] {
    const HoldInfo hold = *book_of(book).hold({id_of(id, "id")});
    Out(info, "info")
        .put({.state = static_cast<uint32_t>(hold.state),
              .account = for_c(hold.account),
              .amount = hold.amount,
              .captured = hold.captured,
              .placed = hold.placed.value,
              .ended = hold.ended.value});
  });
}

CASBOOK_EXPORT int casbook_history(casbook_book* book, casbook_account account, uint64_t from,
                                   uint32_t limit, void (*each)(const casbook_payment_info*, void*),
                                   void* context) {
  return answer([&] {
    given(each, "each");
    const auto lines = book_of(book).history(account_of(account), {from}, limit);
    for (const HistoryLine& line : *lines) {
      const casbook_payment_info info = info_for_c(line.payment);
      each(&info, context);
    }
  });
}

// NOLINTNEXTLINE(readability-function-size): the C interface fixes its parameters
CASBOOK_EXPORT int casbook_history_array(casbook_book* book, casbook_account account, uint64_t from,
                                         uint32_t limit, casbook_payment_info* payments,
                                         uint32_t capacity, uint64_t* total) {
  return answer([&] {
    given(total, "total");
    const Out out(capacity == 0 ? nullptr : given(payments, "payments"), "payments");
    const std::vector<HistoryLine> lines =
        *book_of(book).history(account_of(account), {from}, limit);
    for (size_t i = 0; i < std::min<size_t>(lines.size(), capacity); ++i)
      out.put(info_for_c(lines[i].payment), i);
    *total = lines.size();
  });
}

CASBOOK_EXPORT int casbook_find_payment(casbook_book* book, const char* id, uint64_t position,
                                        uint32_t timeout_ms, casbook_payment_info* info) {
  return answer([&] {
    const Out out(info, "info");
    const auto timeout = timeout_ms ? std::chrono::milliseconds(timeout_ms) : Until{}.timeout;
    out.put(info_for_c(*book_of(book).find_payment({id_of(id, "id")}, {position}, timeout)));
  });
}

// NOLINTNEXTLINE(readability-function-size): the C interface fixes its parameters
CASBOOK_EXPORT int casbook_statement(casbook_book* book, casbook_account account,
                                     const casbook_statement_query* query,
                                     casbook_payment_info* payments, uint32_t capacity,
                                     uint32_t* count, uint64_t* next) {
  return answer([&] {
    constexpr uint32_t kRestOfListMax = 31;
    const casbook_statement_query asked = take(query, "query");
    StatementOptions options{.newest_first = asked.newest_first != 0, .cursor = {asked.cursor}};
    if (asked.from_ms) options.from_ms = asked.from_ms;
    if (asked.to_ms) options.to_ms = asked.to_ms;
    if (asked.limit) options.count_max = asked.limit;
    if (asked.timeout_ms) options.timeout = std::chrono::milliseconds(asked.timeout_ms);
    expect(capacity >= uint64_t{options.count_max} + kRestOfListMax, "capacity",
           "at least the limit plus 31");
    given(count, "count");
    given(next, "next");
    const Out out(given(payments, "payments"), "payments");
    const StatementPage page = *book_of(book).statement(account_of(account), options);
    *count = static_cast<uint32_t>(std::min<size_t>(page.lines.size(), capacity));
    for (uint32_t i = 0; i < *count; ++i) out.put(info_for_c(page.lines[i].payment), i);
    *next = page.next.value;
  });
}

}  // extern "C"

}  // namespace casbook::bindings
