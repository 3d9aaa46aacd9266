// The executor of the client's reads. The client by name, the gateway and the command call it.
//
// An answer shows the file as it is. Its caller makes sure that the file is current, and holds the
// answer back for its level. Texts are the book's bytes (see printable.h).
// Precondition of all: the request has passed check_request().
#pragma once

#include <casbook/book.h>
#include <casbook/client_requests.h>

#include "api/core.h"
#include "book/payment_kinds.h"
#include "service/requests/rights.h"

namespace casbook::service {

// One file of a book, as one sender may read it. It owns nothing.
struct Reading {
  const Book& book;
  const api::Core& core;
  const Rights& rights = Rights::all();
  book::PayerSlot routed_slot{};            // by which a gateway has routed the request
  std::chrono::milliseconds search_time{};  // for which it may wait for the history
};

// Returns the account if the sender has `right` over it.
Result<AccountInfo> check_account(const Reading& in, Account account, Right right = Right::read);
// The same by its ID. The error does not depend on whether an account outside the sender's rights
// exists. Errors: no_permission, account_missing; slot_moved if another group has it.
Result<AccountInfo> find_account(const Reading& in, const AccountId& id, Right right = Right::read);

client::AccountView view_account(const AccountInfo& account, const Balance& balance);
client::HoldView view_hold(const HoldInfo& hold, const AccountInfo& account);

// These three never block.
Result<client::AccountView> execute(const client::ReadAccount& request, const Reading& in);
Result<client::HoldView> execute(const client::ReadHold& request, const Reading& in);
Result<client::SettingsView> execute(const client::ReadSettings& request, const Reading& in);
// It reads all open holds of the account.
Result<client::HoldList> execute(const client::ListHolds& request, const Reading& in);
// It asks the daemon.
Result<client::PaymentPage> execute(const client::ReadStatement& request, const Reading& in);

inline book::PayerSlot slot_of_payer(const std::string& payer) {
  const auto id = AccountId::parse(payer);
  return id ? book::PayerSlot(slot_of(*id)) : std::nullopt;
}

inline std::string format_page_cursor(Position next) {
  return next == Position{} ? "" : std::to_string(next.value);
}

}  // namespace casbook::service
