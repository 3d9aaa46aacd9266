// The expected balances, computed from the executed payments without reading the book.
#pragma once

#include <string>
#include <vector>

#include <casbook/book.h>

namespace casbook::workload {

class Balances {
 public:
  void apply(const Payment& payment);
  Amount of(Account account) const {
    return account.index < by_index_.size() ? by_index_[account.index] : 0;
  }
  size_t accounts() const { return by_index_.size(); }  // a lower bound for the book's accounts
  // Returns a message for each account in the snapshot whose balance is not as expected.
  std::vector<std::string> differences_from(const BookSnapshot& snapshot) const;

 private:
  std::vector<Amount> by_index_;
};

// Returns a message if the balances do not sum to zero, and otherwise an empty string.
std::string find_money_made(const BookSnapshot& snapshot);

}  // namespace casbook::workload
