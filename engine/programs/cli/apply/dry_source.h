// What `apply --check` reads of the real book, which is on this host or behind a gateway.
#pragma once

#include <deque>

#include "book/accounts/payment_record.h"
#include "book/pay/compound.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunds.h"
#include "cli/apply/apply_plan.h"

namespace casbook::cli {

class RemoteBook;

class DrySource {
 public:
  virtual ~DrySource() = default;

  // Returns an empty state for an index that no account has.
  virtual book::AccountState read_account(uint32_t index) = 0;
  // The age stands still, so no hold of the file falls due.
  virtual int64_t age_ms() const = 0;
  // Returns no cell if there is no such hold.
  virtual Result<book::HoldCell> recall_hold(const PaymentId& id) = 0;
  // Returns them oldest first.
  virtual Result<std::deque<PaymentId>> list_due_holds(uint32_t account) = 0;
  virtual Result<PaymentInfo> find_original(const Refund& refund) = 0;
  virtual Result<book::Refunded> find_refunded(const PaymentInfo& original) = 0;

  // Returns the answer that the book has under the ID. If that is for the same payment, its content
  // is book::content_of() of the request. `hold` is the hold with that ID, or no cell.
  virtual Result<std::optional<book::IdAnswer>> find_answer(const book::Compound& request,
                                                            size_t payment,
                                                            const book::HoldCell& hold) = 0;
  virtual Result<Receipt> answer_again(const book::SentPayment& sent,
                                       const book::IdAnswer& answer) = 0;

  // The defaults of the remaining calls describe a book of the current format that is not sharded.
  virtual Result<void> check_format(const book::Compound&) { return {}; }
  virtual bool is_placed() const { return false; }
  virtual Payment payment_as_sent(const Request& request) { return request.payment; }
  virtual Result<void> admit(const Payment&) { return {}; }
  virtual Result<void> admit_account(uint32_t) { return {}; }
};

// `words` are the cell's info, amount and content. The hold never falls due.
book::HoldCell make_hold_cell(const PaymentId& id, const SpoolMap::Value& words);
void set_dry_limits(book::AccountState& state, const AccountLimits& limits);

// The arguments must outlive the result.
std::unique_ptr<DrySource> open_local_dry_source(const Book& book, lookup::PaymentFinder& finder);
// Reads the answers to the plan's IDs at once. Precondition: the user may read everything, and the
// deployment is not sharded.
Result<std::unique_ptr<DrySource>> open_remote_dry_source(RemoteBook& book, const Plan& plan);

}  // namespace casbook::cli
