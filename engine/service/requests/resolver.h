// Turns the names of a request into what the book takes, and completes the book's answer.
//
// The book decides why a request is refused. An account or a lease that is missing gets a handle
// that stands for none, so that a retry still receives the first answer to its ID.
#pragma once

#include "api/payment_search.h"
#include "service/requests/named_request.h"

namespace casbook::service {

constexpr Position kTokenOfNoLease{1};

struct FoundGuard {
  Lease lease;
  bool is_current = false;
};

class NameView {
 public:
  virtual ~NameView() = default;
  // The result stays valid as long as the view.
  virtual Result<const LedgerInfo*> find_ledger(std::string_view name) = 0;
  // Returns Account{} if the book lacks it.
  virtual Result<Account> find_account(const NamedPosting& posting) = 0;
  virtual Result<void> check_posting(const NamedPosting&) { return {}; }
};

// A book of this host as one caller may use it. The defaults allow everything. A view that must not
// block returns an error and is then postponed, and the request is resolved again later.
class BookView : public NameView {
 public:
  virtual const Book& book() const = 0;
  virtual Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) = 0;
  virtual bool is_postponed() const { return false; }
  virtual Result<FoundGuard> find_guard(const NamedGuard& guard);

  // These two return false for what the request cannot mean, although it has the ID.
  virtual Result<bool> check_hold(const HoldInfo&) { return true; }
  virtual Result<bool> check_original(const NamedRequest&, const PaymentInfo&, bool /*is_retry*/) {
    return true;
  }
  virtual Result<void> check_balancing(const NamedRequest&) { return {}; }
  // Returns whether the request may only be executed on a hold or payment that has been checked.
  virtual bool must_see_related(const NamedRequest&) const { return false; }
  // Returns the slot by which a gateway has routed the request.
  virtual book::PayerSlot routed_slot() const { return {}; }

  book::PayerSlot find_slot(const NamedRequest& request) const {
    return routed_slot() ? routed_slot() : request.find_slot();
  }
  Result<api::FoundPayment> find_first_attempt(const NamedRequest& request) {
    return find_payment({.id = request.id(), .is_recent = true, .slot = find_slot(request)});
  }
};

// Returns whether the posting's account is a payee, which a fee of zero does not make it. A
// balancing payment has a payee even if it has moved nothing.
inline bool is_payee_of(const PaymentInfo& payment, const Posting& posting) {
  return posting.side == Side::credit &&
         (posting.amount != 0 || payment.balanced != BalancedSide::none);
}

// A call that is forwarded to the leader names no slot. So this fails with hold_missing if the
// book would take the hold of another slot's payer for the wanted one.
Result<void> expect_no_other_holder(const Book& book, const PaymentId& hold, book::PayerSlot slot);

// Returns the lease with that name and token, whether or not it is held.
FoundGuard lease_by_name(const Book& book, std::string_view name, Position token);

// Adds a posting in that ledger to the payment, and returns the ledger's scale. Every interface
// resolves its postings here. `view` has the first two functions of NameView for its type of
// posting.
template <class Posting, class View>
Result<uint32_t> resolve_posting(const Posting& posting, std::string_view ledger_name,
                                 bool is_balancing, View& view, Payment& payment) {
  const auto ledger = view.find_ledger(ledger_name);
  if (!ledger) return ledger.error();
  const uint32_t scale = (*ledger)->scale;
  const auto* const decimal = std::get_if<std::string>(&posting.amount);
  const auto units = decimal ? parse_units(*decimal, scale, is_balancing)
                             : Result(std::get<Amount>(posting.amount));
  if (!units) return units.error();
  const auto account = view.find_account(posting);
  if (!account) return account.error();
  // The handle has the ledger that was asked for, so that the book finds a mismatch.
  payment.add({{account->index, (*ledger)->index}, posting.side, *units});
  return scale;
}

// A request is resolved in these three steps. The first discards what an earlier attempt has added.
Result<void> resolve_postings(NamedRequest& request, NameView& view);
Result<void> resolve_guards(NamedRequest& request, BookView& view);
// Reads the hold, the original or the first attempt. It does nothing unless needs_lookup().
Result<void> resolve_terms(NamedRequest& request, BookView& view);
bool needs_lookup(const NamedRequest& request);
// The part of the last step that needs no book.
Result<void> resolve_amount(NamedRequest& request, NameView& view);
// Returns whether the record of a refund's first attempt shows that it refunded the payment at
// `original_at`. Errors: payment_conflict if it shows another.
Result<bool> check_first_refund(const NamedRequest& request, BookView& view);
Error refuse_ledger_of_amount(const NamedRequest& request, const std::string& right_ledger);

// In a sharded deployment, gives the missing accounts the handles of remote_account(). The book can
// then recognise the retry of a payment whose accounts have moved.
void name_remote_accounts(NamedRequest& request, const Book& book);
// Has the book refuse the request with `objection` unless its ID has an answer. It does that with a
// guard that fails. Precondition: the guards are resolved.
void object_to(NamedRequest& request, const Error& objection);

// Adds the amount of a replayed balancing payment. Errors: those of api::expect_refund_of().
Result<void> complete_receipt(const Book& book, const NamedRequest& request, Receipt& receipt);
// Words the book's refusal with the names and the decimals of the request.
Error explain_refusal(const NamedRequest& request, Error refusal);
// Makes the refused posting's account the detail, if the code says the rest.
Error name_refused_account(const NamedRequest& request, Error refusal);

}  // namespace casbook::service
