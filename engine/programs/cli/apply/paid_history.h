// Where `apply` looks for payments whose IDs have left the window.
#pragma once

#include "cli/apply/apply_target.h"

namespace casbook::cli {

class PaidHistory {
 public:
  // Returns null if the history cannot be read and no ID has left the window.
  static std::unique_ptr<PaidHistory> open(const ApplyTarget& target, BookClient& book);
  virtual ~PaidHistory() = default;

  // Returns false only if the book cannot execute the ID a second time.
  virtual bool may_be_forgotten(const PaymentId& id) = 0;
  // Returns the ID of an account in a payment of search().
  virtual AccountId name_account(Account account) = 0;
  // Adds an ID to the next search, and returns whether that has space for more.
  virtual bool add(const PaymentId& id) = 0;
  // Visits the executed payments of those IDs, and possibly others, until `visit` returns false.
  // Errors: past_missing if the archive has a gap that may hide one; read errors.
  virtual Result<void> search(const std::function<bool(const PaymentInfo&)>& visit) = 0;
};

}  // namespace casbook::cli
