// The accounts and holds of a book as they would be after payments that are not made. Follows the
// rules of Session::pay() and its kin; a test holds the two against each other.
#pragma once

#include <map>

#include "cli/apply_plan.h"
#include "cli/sums.h"

namespace casbook::cli {

class DryBook {
 public:
  DryBook(const Plan& plan, const Book& book, PaymentFinder& finder,
          std::span<const AccountOptions> opening)
      : plan_(plan), book_(book), finder_(finder), opening_(opening) {}

  // Also those that would be opened.
  Result<Account> find_account(const AccountId& id) const;
  // Executes all or none. Returns false where that changes nothing: a hold was voided before.
  // Errors: the refusal, with Error::payment, posting and recorded; io_error.
  Result<bool> execute(std::span<const Request> requests);

 private:
  struct DryAccount {
    uint32_t ledger = 0;
    AccountLimits limits;
    Sum available = 0;
    Frozen frozen = Frozen::no;
    bool is_closed = false;
  };
  using Changes = std::map<uint32_t, Sum>;  // of what is available, by account

  DryAccount* find_state(uint32_t index);
  Result<HoldInfo> find_hold(const PaymentId& id);
  Result<void> put_hold(const HoldInfo& hold);
  Result<Sum> find_refundable(const PaymentId& id, uint32_t account);
  Result<void> judge(const Payment& payment, const HoldInfo* captured, Changes& changes);
  Result<bool> end_hold(const Request& request, Changes& changes);
  Result<void> check_refund(const Request& request);
  Result<void> remember(const Request& request);

  const Plan& plan_;
  const Book& book_;
  PaymentFinder& finder_;
  const std::span<const AccountOptions> opening_;
  std::unordered_map<uint32_t, DryAccount> accounts_;
  std::optional<Changes> due_;  // what holds that are due give back
  SpoolMap holds_, refundable_;
};

// Returns the key of an id, the same for all its forms.
inline std::string key_of(const PaymentId& id) { return id.value.canonical().text(); }

}  // namespace casbook::cli
