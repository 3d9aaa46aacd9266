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
  const auto visit_texts = [&payment](const auto& visit) {
    for (std::string* const text :
         {&payment.id, &payment.related, &payment.reference, &payment.counterparty})
      visit(*text);
    for (PostingView& posting : payment.postings) visit(posting.account);
    for (Effect& effect : payment.effects) visit(effect.account);
  };
  const auto is_utf8 = [](const std::string& text) {
    const auto is_ascii = [](char byte) { return static_cast<unsigned char>(byte) < 0x80; };
    return std::ranges::all_of(text, is_ascii) || base::is_utf8(text);
  };
  if (!is_utf8(payment.user)) payment.user = as_utf8(payment.user);
  for (PostingView& posting : payment.postings)
    if (!is_utf8(posting.ledger)) posting.ledger = as_utf8(posting.ledger);
  bool is_all_utf8 = true;
  visit_texts([&](const std::string& text) { is_all_utf8 &= is_utf8(text); });
  if (!is_all_utf8) visit_texts([](std::string& text) { text = as_utf8(text); });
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
