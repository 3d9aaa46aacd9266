// The ledgers and accounts that a gateway has named, under handles of this process's own.
#pragma once

#include <deque>
#include <unordered_map>

#include "client/service/reply_reader.h"
#include "service/ledger_service.h"

namespace casbook::client {

class AccountDirectory {
 public:
  struct Entry {
    AccountId id;
    uint32_t ledger = Account{}.ledger;  // none until a reply has named it
    bool is_balance_hidden = false;
  };

  // A ledger that is known keeps its scale.
  const LedgerInfo& add_ledger(const std::string& name, uint32_t scale);
  bool has(Account account) const { return account.index < entries_.size(); }
  // Precondition of these two: the index or handle is from this directory.
  const LedgerInfo& ledger(uint32_t index) const;
  const Entry& entry(Account account) const;
  // Returns whether the account stands for the accounts of the other groups.
  bool is_transit(Account account) const;
  // Returns the handle of this spelling of an ID, whether or not such an account exists.
  Account handle_of(const AccountId& id);
  void hide_balance(Account account);
  service::Names names() const;

  // Each of these reads the form that docs/gateway.md describes.
  service::AccountReading read_account(const ReplyPart& reply);
  HoldInfo read_hold(const ReplyPart& reply);
  PaymentInfo read_payment_details(const ReplyPart& reply);

 private:
  Account add_account(const ReplyPart& reply, const std::string& id, const std::string& ledger,
                      uint32_t scale);
  void read_terms(const ReplyPart& reply, PaymentInfo& into);
  void read_postings(const ReplyPart& details, const PaymentView& view, PaymentInfo& into);

  std::deque<LedgerInfo> ledgers_;
  std::deque<Entry> entries_;
  std::unordered_map<std::string, uint32_t> indexes_;
};

}  // namespace casbook::client
