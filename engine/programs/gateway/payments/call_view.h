// The book as the resolver may use it for one call: within the user's rights and the call's slot,
// and without blocking. The right `pay` is needed over each account that money is taken from.
#pragma once

#include "gateway/payments/receipts.h"
#include "service/requests/resolver.h"

namespace casbook::gateway {

// Precondition of all functions: the call has entered the book.
class CallView final : public service::BookView {
 public:
  explicit CallView(Call& call) : call_(call) {}

  // Resolves the postings and the guards.
  Result<void> resolve_names(NamedRequest& request);
  // Resolves the rest. A follower first catches up, unless that cannot change the result.
  Result<void> resolve_terms(NamedRequest& request);
  // Returns the answer to the retry of a refund that this book could not recognise by itself.
  const std::optional<Result<Receipt>>& first_answer() const { return first_answer_; }

  Result<bool> check_hold(const HoldInfo& hold) override;

 private:
  const Book& book() const override { return call_.file->book(); }
  bool is_postponed() const override { return !call_.file; }
  book::PayerSlot routed_slot() const override { return call_.slot; }
  bool must_see_related(const NamedRequest& request) const override;
  Result<const LedgerInfo*> find_ledger(std::string_view name) override;
  Result<Account> find_account(const NamedPosting& posting) override;
  Result<service::FoundGuard> find_guard(const service::NamedGuard& guard) override;
  Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) override;
  Result<void> check_posting(const NamedPosting& posting) override;
  Result<bool> check_original(const NamedRequest& request, const PaymentInfo& original,
                              bool is_retry) override;
  Result<void> check_balancing(const NamedRequest& request) override;

  Result<service::FoundGuard> find_counter_guard(const service::NamedGuard& guard);

  Call& call_;
  std::vector<Lease> counters_of_locks_;  // of the request whose guards are being resolved
  std::optional<Result<Receipt>> first_answer_;
};

// Claims the room for the new holds among the requests.
Result<void> check_hold_quota(Call& call, std::span<const NamedRequest> requests);

}  // namespace casbook::gateway
