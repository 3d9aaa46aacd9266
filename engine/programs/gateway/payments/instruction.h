// One payment of a request, from its words to the Payment that the book gets.
#pragma once

#include <boost/container/static_vector.hpp>

#include "gateway/payments/receipts.h"

namespace casbook::gateway {

// A request as it was sent: judged without the book.
struct Instruction {
  struct Leg {
    Side side;
    AccountId account;
    std::string_view account_word, amount, ledger;
  };
  struct Fence {
    std::string_view lease;
    std::optional<Position> token;
    uint32_t epoch = 0;
    std::string_view counter{};  // in place of the token: the value that the key must still have
  };

  Instruction(Call& of, const PaymentId& id, PaymentKind as) : call(of), kind(as), payment(id) {
    payment.user(call.user().name);
  }

  Call& call;
  PaymentKind kind;
  Payment payment;          // postings and guards come with complete_payment()
  std::string_view ledger;  // of the legs that follow
  boost::container::static_vector<Leg, kPaymentPostingsMax> legs;
  boost::container::static_vector<Fence, kPaymentGuardsMax> fences;
  PaymentId related;
  std::optional<Position> position;  // of the payment to refund
  std::chrono::milliseconds ttl{};
  std::optional<std::string_view> amount;
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  std::optional<AccountId> account;  // by which it is routed where it has no debit
  // A rule of sharded deployments that the request breaks. It may have been executed before its
  // book joined one, so it is still sent, with a guard that fails: only its id's first answer gets
  // past.
  std::optional<Error> objection;
  bool is_retry_across_slots = false;  // of a linked list, whose accounts may have moved apart
  bool wants_balances = false;
  WantedDetails details;  // set by complete_payment()

  bool is_plain() const {
    return kind == PaymentKind::payment && balanced == BalancedSide::none && !closes_account;
  }
  // Returns them without the amount and the original, which need the book.
  PaymentTerms terms() const {
    return {kind, related, ttl, {}, {}, keeps_hold, balanced, closes_account};
  }
  // Returns the account by which the request is routed.
  std::optional<AccountId> payer() const;
  // Returns whether its answer, or the user's quota, needs the commit in this host's book.
  bool needs_local_commit() const;
};

// Each of these takes the values of one option.
Result<void> take_debit(Instruction& into, Words values);
Result<void> take_credit(Instruction& into, Words values);
Result<void> take_ledger(Instruction& into, Words values);
Result<void> take_guard(Instruction& into, Words values);
Result<void> take_counter(Instruction& into, Words values);
Result<void> take_code(Instruction& into, Words values);
Result<void> take_reference(Instruction& into, Words values);
Result<void> take_user_data(Instruction& into, Words values);
Result<void> take_related(Instruction& into, Words values);
Result<void> take_ttl(Instruction& into, Words values);
Result<void> take_amount(Instruction& into, Words values);
Result<void> take_partial(Instruction& into, Words values);
Result<void> take_balancing(Instruction& into, Words values);
Result<void> take_close(Instruction& into, Words values);

// Checks the user's rights, and adds the postings and guards to the payment.
// Precondition: the call has entered the book.
Result<void> complete_payment(Instruction& sent);

// Has the book refuse a completed instruction with `objection`, unless its id has an answer.
void object_to(Instruction& sent, const Error& objection);

// Rewrites the book's refusal of an instruction for its user. It withholds what the user may not
// read, and adds the refused account or the guards, using only names from the request. It keeps
// copies, for a late answer.
class RefusalWording {
 public:
  explicit RefusalWording(const Instruction& sent);

  Error reword(Error refusal) const;

 private:
  struct Leg {
    Side side;
    std::string account, ledger;
  };

  std::shared_ptr<const User> user_;
  std::shared_ptr<const Book> book_;  // only for a capture
  PaymentId hold_;
  std::optional<Error> objection_;
  std::vector<Leg> legs_;
  std::string guards_;
};

}  // namespace casbook::gateway
