// What the answers of both backends have in common.
#pragma once

#include "client/calls/backend.h"
#include "support/words.h"

namespace casbook::client {

inline std::string printable(std::string_view bytes) {
  return base::is_utf8(bytes) ? std::string(bytes) : as_utf8(bytes);
}

inline std::string format_page_cursor(Position next) {
  return next == Position{} ? "" : std::to_string(next.value);
}

// An empty page from such a host would hide payments from a subscriber.
inline Error host_is_stale() {
  return base::error_of(Code::not_leader, "the host has lost contact with its cluster");
}

inline AccountView printable(AccountView account) {
  for (std::string* const text : {&account.id, &account.ledger}) *text = printable(*text);
  return account;
}

inline HoldView printable(HoldView hold) {
  for (std::string* const text : {&hold.id, &hold.account, &hold.ledger}) *text = printable(*text);
  return hold;
}

// Escapes all texts of the payment if one of them is not UTF-8, as the gateway does.
inline PaymentView printable(PaymentView payment) {
  payment.user = printable(payment.user);
  std::vector<std::string*> texts{&payment.id, &payment.related, &payment.reference,
                                  &payment.counterparty};
  for (PostingView& posting : payment.postings) {
    texts.push_back(&posting.account);
    posting.ledger = printable(posting.ledger);
  }
  for (Effect& effect : payment.effects) texts.push_back(&effect.account);
  if (std::ranges::all_of(texts, [](const std::string* text) { return base::is_utf8(*text); }))
    return payment;
  for (std::string* const text : texts) *text = as_utf8(*text);
  return payment;
}

template <class T>
Result<AnyAnswer> as_answer(Result<T> result) {
  if (!result) return result.error();
  return AnyAnswer(std::move(*result));
}

template <class T>
Result<AnyAnswer> as_done(const Result<T>& result) {
  if (!result) return result.error();
  return AnyAnswer(Done{});
}

}  // namespace casbook::client
