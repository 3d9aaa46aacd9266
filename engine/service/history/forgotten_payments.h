// Payments that are so old that the book would execute their IDs again. Only the history has them.
#pragma once

#include <functional>

#include "api/payment_search.h"

namespace casbook::service {

// It reads the journal and its archive, so it blocks. It is for one thread.
class PaidHistory {
 public:
  enum class Coverage {
    whole,
    partial,  // The book has no archive, and has forgotten old payments by its owner's choice.
    gap,      // The archive lacks records that may have such payments.
  };

  virtual ~PaidHistory() = default;
  // Returns false only if the book cannot execute the ID a second time.
  virtual bool may_be_forgotten(const PaymentId& id) = 0;
  // Adds an ID to the next search, and returns whether that has space for more.
  virtual bool add(const PaymentId& id) = 0;
  // Visits the executed payments of those IDs, and possibly others, until `visit` returns false.
  virtual Result<Coverage> search(const std::function<bool(const PaymentInfo&)>& visit) = 0;
};

// Returns null if the history cannot be read and no ID is known to have left the window. Otherwise
// it is always searched, because releases up to 0.3 did not record that a window was lengthened.
std::unique_ptr<PaidHistory> open_forgotten_payments(std::shared_ptr<api::Core> core);

}  // namespace casbook::service
