// What accounts have to have: the sum of all postings of the payments that were executed. The book
// is not asked for it.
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
  size_t accounts() const { return by_index_.size(); }  // that the book has at the least
  // What is otherwise in the accounts shown, a text for each; none: nothing.
  std::vector<std::string> differences_from(const BookSnapshot& snapshot) const;

 private:
  std::vector<Amount> by_index_;
};

// What is wrong with a book by itself; empty: nothing. Payments make no money and lose none, so all
// accounts together have 0.
std::string find_money_made(const BookSnapshot& snapshot);

}  // namespace casbook::workload
