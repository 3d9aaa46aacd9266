// What `apply --check` reads of the real book, which is on this host or behind a gateway.
#pragma once

#include <deque>

#include "book/accounts/payment_record.h"
#include "book/pay/compound.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunds.h"
#include "files/plan/apply_plan.h"

namespace casbook::files {

// It reads through requests. A subclass adds what only the tables of a local book show.
class DryRunSource {
 public:
  explicit DryRunSource(client::CommandBook& book) : book_(book) {}
  virtual ~DryRunSource() = default;

  // Reads the answers to the plan's IDs at once.
  virtual Result<void> read_answers(const Plan& plan);
  // Returns an empty state for an index that no account has.
  book::AccountState read_account(uint32_t index);
  // The age stands still, so no hold of the file falls due.
  virtual int64_t age_ms() const { return 0; }
  // Returns no cell if there is no such hold.
  virtual Result<book::HoldCell> recall_hold(const PaymentId& id);
  // Returns them oldest first.
  virtual Result<std::deque<PaymentId>> list_due_holds(uint32_t account);
  virtual Result<PaymentInfo> find_original(const Refund& refund);
  virtual Result<book::Refunded> find_refunded(const PaymentInfo& original);

  // Returns the answer that the book has under the ID. If that is for the same payment, its content
  // is book::content_of() of the request. `hold` is the hold with that ID, or no cell.
  virtual Result<std::optional<book::IdAnswer>> find_answer(const book::Compound& request,
                                                            size_t payment,
                                                            const book::HoldCell& hold);
  virtual Result<Receipt> answer_again(const book::SentPayment& sent, const book::IdAnswer& answer);

  // The defaults of the remaining calls describe a book that is not sharded.
  virtual bool is_placed() const { return false; }
  virtual void name_absent_accounts(service::NamedRequest&) {}
  virtual Result<void> admit(const Payment&) { return {}; }
  virtual Result<void> admit_account(uint32_t) { return {}; }

 protected:
  Result<void> keep_answers(std::span<const PaymentId> ids);

  client::CommandBook& book_;
  SpoolMap answers_;  // {the book's content, code, position}
};

// `words` are the cell's info, amount and content. The hold never falls due.
book::HoldCell make_hold_cell(const PaymentId& id, const SpoolMap::Value& words);
void set_dry_limits(book::AccountState& state, const AccountLimits& limits);

// `book` must outlive the result.
std::unique_ptr<DryRunSource> open_dry_source(client::CommandBook& book);

}  // namespace casbook::files
