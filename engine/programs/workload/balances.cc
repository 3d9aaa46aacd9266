#include "workload/balances.h"

namespace casbook::workload {

void Balances::apply(const Payment& payment) {
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    const auto& [account, side, amount] = payment.postings()[i];
    if (account.index >= by_index_.size()) by_index_.resize(account.index + 1);
    by_index_[account.index] += side == Side::credit ? amount : -amount;
  }
}

std::vector<std::string> Balances::differences_from(const BookSnapshot& snapshot) const {
  std::vector<std::string> differences;
  for (const AccountBalance& is : snapshot.accounts)
    if (is.available != of(is.account) || is.held != 0)
      differences.push_back("account " + std::to_string(is.account.index) + " has " +
                            std::to_string(is.available) + ", but its payments add up to " +
                            std::to_string(of(is.account)));
  return differences;
}

std::string find_money_made(const BookSnapshot& snapshot) {
  __extension__ __int128 sum = 0;
  for (const AccountBalance& balance : snapshot.accounts)
    sum += balance.available, sum += balance.held;
  if (sum == 0) return {};
  return "the accounts sum to " + std::to_string(static_cast<int64_t>(sum)) + ", not to 0";
}

}  // namespace casbook::workload
