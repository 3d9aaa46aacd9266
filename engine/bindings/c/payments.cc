// Sending payments, holds and refunds for C.
#include "c/payment_info.h"

namespace casbook::bindings {

namespace {

Payment payment_of(const HandleTable& handles, const casbook_payment& asked) {
  expect(asked.posting_count <= kPaymentPostingsMax, "postings", "at most 8");
  expect(asked.guard_count <= kPaymentGuardsMax, "guards", "at most 4");
  Payment payment(PaymentId{id_of(asked.id, "payment.id")});
  payment.code(asked.code).user_data(asked.user_data[0], asked.user_data[1]);
  if (asked.reference) payment.reference(asked.reference);
  for (uint32_t i = 0; i < asked.posting_count; ++i)
    payment.add(posting_of(handles, given(asked.postings, "postings")[i]));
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
                       .time_ms = receipt.time_ms,
                       .moved_known = receipt.moved.has_value(),
                       .moved = receipt.moved.value_or(0)};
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

// The level and the timeout of a list: the highest and the longest that any payment asks for.
struct ListUntil {
  Until until{Level::memory, {}};

  void include(casbook_session* session, const casbook_payment& asked) {
    const Until own = until_of(session, asked.level, asked.timeout_ms);
    until.level = std::max(until.level, own.level);
    until.timeout = std::max(until.timeout, own.timeout);
  }
};

struct PaymentArray : ListUntil {
  std::vector<Payment> payments;
};

struct RequestList : ListUntil {
  std::vector<PaymentRequest> requests;
};

PaymentArray list_of(casbook_session* session, const casbook_payment* payments, uint32_t count) {
  PaymentArray list;
  list.payments.reserve(count);
  for (uint32_t i = 0; i < count; ++i) {
    const casbook_payment asked = take(payments, "payments", i);
    list.include(session, asked);
    list.payments.push_back(payment_of(handles_of(session), asked));
  }
  return list;
}

RequestList list_of(casbook_session* session, const casbook_request* requests, uint32_t count) {
  RequestList list;
  list.requests.reserve(count);
  for (uint32_t i = 0; i < count; ++i) {
    const casbook_request request = take(requests, "requests", i);
    const casbook_payment asked = take(request.payment, "request.payment");
    list.include(session, asked);
    list.requests.emplace_back(payment_of(handles_of(session), asked),
                               terms_in(handles_of(session), request));
  }
  return list;
}

// Runs send(), which returns the receipts of `count` linked payments.
template <class Send>
int send_linked(uint32_t count, const char* argument, casbook_receipt* receipts, Send send) {
  return answer([&] {
    expect(count > 0 && count <= kLinkedPostingsMax / 2, argument, "1 to 32");
    const Out out(receipts, "receipts");
    Result<std::vector<Receipt>> paid = send();
    for (uint32_t i = 0; paid && i < count; ++i) out.put(receipt_for_c((*paid)[i]), i);
    return paid;
  });
}

// Runs send(Payment, Until) for all calls that have one receipt.
template <class Send>
int send_payment(casbook_session* session, const casbook_payment* payment, casbook_receipt* receipt,
                 Send send) {
  return answer([&] {
    const casbook_payment asked = take(payment, "payment");
    const Out out(receipt, "receipt");
    Result<Receipt> paid = send(payment_of(handles_of(session), asked),
                                until_of(session, asked.level, asked.timeout_ms));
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
    return session->session.pay(ours, *until.level, until.timeout);
  });
}

CASBOOK_EXPORT int casbook_pay_linked(casbook_session* session, const casbook_payment* payments,
                                      uint32_t count, casbook_receipt* receipts) {
  return send_linked(count, "payments", receipts, [&] {
    const PaymentArray list = list_of(session, payments, count);
    return session->session.pay_linked(list.payments, list.until);
  });
}

CASBOOK_EXPORT int casbook_submit(casbook_session* session, const casbook_request* request,
                                  casbook_receipt* receipt) {
  return answer([&] {
    const Out out(receipt, "receipt");
    size_of(request, "request");
    const RequestList list = list_of(session, request, 1);
    Result<Receipt> paid = session->session.submit(list.requests.front(), list.until);
    if (paid) out.put(receipt_for_c(*paid));
    return paid;
  });
}

CASBOOK_EXPORT int casbook_submit_linked(casbook_session* session, const casbook_request* requests,
                                         uint32_t count, casbook_receipt* receipts) {
  return send_linked(count, "requests", receipts, [&] {
    const RequestList list = list_of(session, requests, count);
    return session->session.submit_linked(list.requests, list.until);
  });
}

CASBOOK_EXPORT int casbook_pay_batch(casbook_session* session, const casbook_payment* payments,
                                     uint32_t count, casbook_result* results) {
  constexpr uint32_t kBatchPaymentsMax = 65'536;
  return answer([&] {
    expect(count <= kBatchPaymentsMax, "payments", "at most 65536");
    const Out out(count == 0 ? nullptr : given(results, "results"), "results");
    // If the call fails as a whole, a zeroed result must not look like a receipt.
    for (uint32_t i = 0; i < count; ++i)
      out.put({.code = CASBOOK_OUTCOME_UNKNOWN, .posting = -1}, i);
    if (session) throw_if_forked(*session->book);
    if (count == 0) return;
    const PaymentArray list = list_of(session, payments, count);
    std::vector<Result<Receipt>> paid(count, Code::outcome_unknown);
    session->session.pay_batch(list.payments, paid, list.until);
    for (uint32_t i = 0; i < count; ++i) out.put(result_for_c(paid[i]), i);
  });
}

CASBOOK_EXPORT int casbook_hold(casbook_session* session, int64_t ttl_ms,
                                const casbook_payment* payment, casbook_receipt* receipt) {
  return send_payment(session, payment, receipt, [&](const Payment& ours, Until until) {
    return session->session.hold(ours, hold_ttl_of(ttl_ms), until);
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
    if (original) refund.original = original_of(handles_of(session), take(original, "original"));
    return session->session.refund(refund, ours, until);
  });
}

}  // extern "C"

}  // namespace casbook::bindings
