// What kind of request a program has made.
#pragma once

#include <algorithm>
#include <span>

#include <casbook/client_requests.h>

namespace casbook::client {

template <class... Kinds>
bool is_one_of(const AnyRequest& request) {
  return (std::holds_alternative<Kinds>(request) || ...);
}

// Returns none unless the request moves money.
inline std::span<const Transfer> transfers_of(const AnyRequest& request) {
  if (const auto* const one = std::get_if<Transfer>(&request)) return {one, 1};
  if (const auto* const list = std::get_if<Linked>(&request)) return list->transfers;
  return {};
}

inline bool is_read(const AnyRequest& request) {
  return is_one_of<ReadAccount, ReadHold, FindPayment, ListHolds, ReadStatement, FollowPayments,
                   ReadSettings>(request);
}

// Returns whether it opens or changes a ledger or an account.
inline bool is_account_change(const AnyRequest& request) {
  return is_one_of<OpenLedger, OpenAccount, ChangeAccount, CloseAccount, ReopenAccount>(request);
}

// Returns the account that the request changes, or null.
inline const std::string* find_changed_account(const AnyRequest& request) {
  if (const auto* const change = std::get_if<ChangeAccount>(&request)) return &change->account;
  if (const auto* const closure = std::get_if<CloseAccount>(&request)) return &closure->account;
  if (const auto* const opening = std::get_if<ReopenAccount>(&request)) return &opening->account;
  return nullptr;
}

// Returns whether it is a capture that has only credits.
inline bool lacks_debit(const Transfer& transfer) {
  return transfer.kind == PaymentKind::capture && !transfer.postings.empty() &&
         !transfer.related.empty() &&
         std::ranges::count(transfer.postings, Side::debit, &Transfer::Leg::side) == 0;
}

inline bool lacks_debit(const AnyRequest& request) {
  return std::ranges::any_of(transfers_of(request), [](auto& one) { return lacks_debit(one); });
}

}  // namespace casbook::client
