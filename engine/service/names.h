// From handles and minor units back to what people call them.
#pragma once

#include <functional>
#include <string>
#include <unordered_map>

#include <casbook/book.h>

namespace casbook::service {

// With its term and LSN.
std::string position_text(Position position);

// Remembers what it looked up: ids, ledgers and scales of accounts never change. One thread.
class Names {
 public:
  using FindAccount = std::function<Result<AccountInfo>(Account)>;

  using IsHidden = std::function<bool(Account)>;

  explicit Names(FindAccount find_account, IsHidden is_hidden = {})
      : find_account_(std::move(find_account)), is_hidden_(std::move(is_hidden)) {}
  explicit Names(const Book& book)
      : find_account_([&book](Account account) { return book.account_info(account); }) {}

  struct Known {
    std::string id, ledger;
    uint32_t scale = 0;
  };
  // By index alone, for records name accounts so. "#17" for an index that is no account, as in a
  // refusal that named an account which was missing.
  const Known& of(Account account);
  // Returns the account of a posting, even if it is in another group.
  std::string party(const PaymentInfo& payment, size_t posting);
  std::string amount(Account account, Amount amount);
  // Returns whether a gateway has withheld the account's balance.
  bool hides_balance(Account account) const { return is_hidden_ && is_hidden_(account); }

 private:
  FindAccount find_account_;
  IsHidden is_hidden_;
  std::unordered_map<uint32_t, Known> known_;
};

}  // namespace casbook::service
