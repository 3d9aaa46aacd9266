#include "service/names.h"

#include "book/payment_kinds.h"

namespace casbook::service {

std::string position_text(Position position) {
  return std::to_string(position.value) + " (term " + std::to_string(position.term()) + ", lsn " +
         std::to_string(position.lsn()) + ")";
}

const Names::Known& Names::of(Account account) {
  const auto [place, is_new] = known_.try_emplace(account.index);
  if (!is_new) return place->second;
  if (auto info = find_account_(account))
    place->second = {info->id.value.text(), info->ledger, info->scale};
  else
    place->second = {"#" + std::to_string(account.index), "-", 0};
  return place->second;
}

std::string Names::party(const PaymentInfo& payment, size_t posting) {
  return book::name_party(payment, posting, of(payment.postings[posting].account).id);
}

std::string Names::amount(Account account, Amount amount) {
  return format_amount(amount, of(account).scale);
}

}  // namespace casbook::service
