// A request as users write it, with names in place of handles. A linked list is a span of these.
#pragma once

#include <variant>

#include <boost/container/small_vector.hpp>

#include "base/assert.h"
#include "book/payment_kinds.h"
#include "book/posting_sums.h"
#include "support/amount_text.h"
#include "support/words.h"

#include <casbook/account.h>
#include <casbook/slots.h>

namespace casbook::service {

// A number of minor units, or a decimal text in major units. Only the client has the first form.
using WrittenAmount = std::variant<Amount, std::string>;

// Precondition: the amount is a text.
inline const std::string& decimal_of(const WrittenAmount& amount) {
  CASBOOK_ASSERT(std::holds_alternative<std::string>(amount));
  return *std::get_if<std::string>(&amount);
}

// Returns the minor units of a posting. A balancing payment may have the maximum "all".
inline Result<Amount> parse_units(std::string_view decimal, uint32_t scale, bool is_balancing) {
  if (is_balancing && is_keyword(decimal, "all")) return kAmountUnlimited;
  return parse_posted_amount(decimal, scale);
}

struct NamedPosting {
  Side side = Side::debit;
  AccountId account;
  std::string spelling;  // of the account in the request
  WrittenAmount amount;
  std::string ledger;

  std::string describe() const {
    return side_name(side) + (" account " + base::quoted(account.value.text()));
  }
};

struct NamedGuard {
  std::string lease;
  std::optional<Position> token{};
  uint32_t epoch = 0;     // of the lease's slot, in a sharded deployment
  std::string counter{};  // in place of the token: the value that the key must still have
};

// What resolving has found out, for the answer.
struct Findings {
  bool is_prepared = false;               // A local pipeline has resolved its names in advance.
  uint32_t scale = 0;                     // of the last amount
  std::optional<Code> stale_guard;        // what the first guard that is not current will fail with
  std::optional<Error> objection;         // See object_to().
  std::optional<Error> missing_original;  // more exact than what the book can say
  bool had_hold_ended = false;            // before a void that has no ID of its own
  // Of the first attempt, if the request retries a balancing payment.
  Position first_position;
  std::optional<Amount> first_moved;
};

// NOLINTNEXTLINE(bugprone-exception-escape): moving a small_vector does not allocate
struct NamedRequest {
  explicit NamedRequest(PaymentKind kind = PaymentKind::payment, const PaymentId& id = {})
      : payment(id) {
    terms.kind = kind;
  }

  Payment payment;     // Resolving adds its postings and guards.
  PaymentTerms terms;  // Resolving adds their amount and original.
  boost::container::small_vector<NamedPosting, 2> postings;
  std::vector<NamedGuard> guards;
  std::string ledger;                   // of `amount`, and of the postings that are added next
  std::optional<WrittenAmount> amount;  // of a refund without postings, or of a change of a hold
  std::optional<Position> original_at;  // chooses among the payments with the related ID
  std::optional<AccountId> account;     // routes a request that has no debit
  Findings findings;

  const PaymentId& id() const { return payment.id(); }
  // A void without an ID of its own is sent under the ID of its hold.
  bool has_own_id() const { return book::has_own_id(terms.kind, terms.related); }
  bool is_balancing() const { return terms.balanced != BalancedSide::none; }

  // Returns the account whose group decides the request.
  const AccountId* find_payer() const {
    const auto debit = std::ranges::find(postings, Side::debit, &NamedPosting::side);
    if (debit != postings.end()) return &debit->account;
    return account ? &*account : nullptr;
  }

  // Returns the slot to which its ID belongs, if that is certain. A refund without postings debits
  // what its original has credited, whichever account it names.
  book::PayerSlot find_slot() const {
    const bool is_certain =
        find_payer() && (!postings.empty() || terms.kind != PaymentKind::refund);
    return is_certain ? book::PayerSlot(slot_of(*find_payer())) : std::nullopt;
  }

  // Adds a posting in `ledger`. Errors: bad_argument, which names `field`.
  Result<void> post(Side side, std::string_view field, std::string_view name,
                    std::string_view decimal) {
    if (postings.size() == kPaymentPostingsMax)
      return base::bad_argument("postings: expected at most 8 postings");
    NamedPosting& posting = postings.emplace_back();
    posting.side = side;
    posting.spelling.append(name);  // That is cheaper than assigning.
    posting.amount.emplace<std::string>(decimal);
    posting.ledger.append(ledger);
    return parse_id(field, name, posting.account);
  }

  Result<Amount> parse_units(std::string_view decimal, uint32_t scale) const {
    return service::parse_units(decimal, scale, is_balancing());
  }
};

inline Error at_member(Error error, size_t index) {
  error.payment = static_cast<uint32_t>(index);
  return error;
}

// Returns whether the code and the refused posting say all about the error.
inline bool is_about_account(const Error& error) {
  constexpr Code kCodes[] = {Code::account_missing, Code::ledger_mismatch,
                             Code::account_closed,  Code::account_frozen,
                             Code::payee_missing,   Code::insufficient_available,
                             Code::ceiling_exceeded};
  return error.posting && std::ranges::count(kCodes, error.code) != 0;
}

}  // namespace casbook::service
