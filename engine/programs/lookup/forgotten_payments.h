// Payments that are so old that the book would execute their IDs again. Only the history has them.
#pragma once

#include <functional>
#include <memory>

#include <casbook/book.h>

namespace casbook::api {
struct Core;
}

namespace casbook::lookup {

// Reads the journal and its archive, so it blocks. One thread.
class ForgottenPayments {
 public:
  explicit ForgottenPayments(std::shared_ptr<api::Core> core);
  ~ForgottenPayments();

  // Returns whether any ID is known to have left the window. A search is needed even if none is,
  // because releases up to 0.3 did not record that a window was lengthened.
  bool has_forgotten() const;
  // Fails if the journal cannot be read.
  Result<void> open();
  // Returns whether the history lacks records that may hold such payments.
  // Precondition, as for has_gap() and search(): open() has succeeded.
  bool is_partial() const;
  // Returns whether it lacks them although the archive is on.
  bool has_gap() const;

  // Returns whether the book might execute this ID although it has done so before.
  bool may_be_forgotten(const PaymentId& id) const;
  // Adds an ID to the next search.
  void add(const PaymentId& id);
  // Visits the executed payments of the records that have an added ID, until `visit` returns false.
  // Errors: damaged, and read errors.
  Result<void> search(const std::function<bool(const PaymentInfo&)>& visit);

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace casbook::lookup
