#include "book/pay/compound.h"

#include "base/error.h"
#include "book/accounts/hold_table.h"
#include "book/accounts/payment_record.h"
#include "book/ids/id_form.h"
#include "book/remote_handle.h"

namespace casbook::book {

using base::bad_argument;

namespace {

constexpr std::chrono::milliseconds kHoldTtlMax = std::chrono::hours(24) * 36'525;
// Entries that a list leaves free: for its busy accounts, and for ids that go past a full bucket.
// Up to two of them pay for the name of the first user, so that a retry by another user fits too.
constexpr uint32_t kSpareEntries = 20;

// A new cell may need all its words written, and its home's reach.
constexpr size_t kNewCellEntries = kHoldWords;
// The links of two neighbours, and what the account has held.
constexpr size_t kHoldRingEntries = 3;

constexpr const char* kNegativeAmount = "amount: expected 0 to 2^63-1 minor units";

bool moves_nothing(const Payment& payment) {
  return std::ranges::count(postings_of(payment), 0, &Posting::amount) == payment.posting_count();
}

Result<void> check_amount(Amount amount) {
  return amount > 0 ? Result<void>() : bad_argument("amount: expected 1 to 2^63-1 minor units");
}

Result<void> check_ttl(std::chrono::milliseconds ttl) {
  if (ttl.count() >= 1 && (ttl <= kHoldTtlMax || ttl == kHoldForever)) return {};
  return bad_argument("ttl: expected 1 ms to 100 years, or no expiry");
}

// Returns the name of a term that the request's kind does not have, or null.
const char* find_stray_term(const PaymentTerms& terms) {
  const PaymentKind kind = terms.kind;
  const bool is_change = kind == PaymentKind::hold_change;
  if (is_given(terms.related) && kind != PaymentKind::refund && !is_step_of_hold(kind))
    return "related ID";
  if (terms.ttl.count() != 0 && kind != PaymentKind::hold && !is_change) return "ttl";
  if (terms.amount && kind != PaymentKind::refund && !is_change) return "amount";
  if (terms.original && kind != PaymentKind::refund) return "original";
  if (terms.keeps_hold && kind != PaymentKind::capture) return "keeping the hold";
  if (terms.balanced != BalancedSide::none && kind != PaymentKind::payment) return "balancing";
  return nullptr;
}

Result<void> check_terms(const Payment& payment, const PaymentTerms& terms) {
  if (terms.kind == PaymentKind::hold_expiry || terms.kind > PaymentKind::hold_change)
    return bad_argument("kind: expected payment, hold, capture, hold_change, hold_void or refund");
  const auto kind = [&terms] { return std::string(payment_kind_name(terms.kind)); };
  if (const char* stray = find_stray_term(terms))
    return bad_argument(std::string(stray) + ": expected none in a " + kind());
  if (terms.balanced > BalancedSide::credit)
    return bad_argument("balancing: expected the side debit or credit");
  if (terms.closes_account && terms.balanced == BalancedSide::none)
    return bad_argument("closing: only a balancing payment can close an account");
  if (terms.kind == PaymentKind::refund && !is_given(terms.related))
    return bad_argument("refund: the ID of the payment to refund is missing");
  if (is_step_of_hold(terms.kind) && !is_given(terms.related))
    return bad_argument("the ID of the hold is missing");
  if (is_given(terms.related) && terms.related == payment.id())
    return bad_argument("a " + kind() + " needs a payment ID of its own");
  return {};
}

Result<void> check_hold(const Payment& payment, const PaymentTerms& terms) {
  const Posting& first = payment.postings()[0];
  if (payment.posting_count() != 1 || first.side != Side::debit)
    return bad_argument("postings of a hold: expected one debit");
  if (first.amount < 0) return bad_argument(kNegativeAmount);
  return check_ttl(terms.ttl);
}

Result<void> check_change_or_void(const Payment& payment, const PaymentTerms& terms) {
  if (payment.posting_count() != 0)
    return bad_argument("postings: expected none in the change or void of a hold");
  if (terms.kind == PaymentKind::hold_void) return {};
  const bool has_ttl = terms.ttl.count() != 0;
  if (!terms.amount && !has_ttl)
    return bad_argument("change of a hold: expected an amount, a ttl or both");
  if (auto sound = check_amount(terms.amount.value_or(1)); !sound) return sound;
  return has_ttl ? check_ttl(terms.ttl) : Result<void>();
}

Result<void> check_refund(const Payment& payment, const PaymentTerms& terms) {
  if (payment.posting_count() == 0) return check_amount(terms.amount.value_or(1));
  if (terms.amount) return bad_argument("refund: expected an amount or postings, not both");
  return check_postings(payment);
}

Result<void> check_balancing(const Payment& payment) {
  const Posting& first = payment.postings()[0];
  const Posting& second = payment.postings()[1];
  if (payment.posting_count() != 2 || first.side == second.side ||
      (first.account == second.account && first.account.index != Account{}.index))
    return bad_argument(
        "postings of a balancing payment: expected one debit and one credit, of two accounts");
  return check_postings(payment);
}

Result<void> check_payment(const Payment& payment, const PaymentTerms& terms) {
  if (const char* defect = defect_beside_postings(payment)) return bad_argument(defect);
  if (is_plain(terms)) return check_postings(payment);
  if (auto sound = check_terms(payment, terms); !sound) return sound;
  switch (terms.kind) {
    case PaymentKind::payment:
      return check_balancing(payment);
    case PaymentKind::hold:
      return check_hold(payment, terms);
    case PaymentKind::capture:
      if (payment.posting_count() != 0 && moves_nothing(payment))
        return at_posting(bad_argument("amount: expected more than zero. To end a hold without "
                                       "paying, void it"),
                          payment, 0);
      return check_postings(payment);
    case PaymentKind::refund:
      return check_refund(payment, terms);
    default:
      return check_change_or_void(payment, terms);
  }
}

Result<void> check_against_others(const Compound& request, size_t index) {
  for (size_t other = 0; other < request.payments.size(); ++other) {
    const PaymentId& id = request.payments[other].id();
    if (other < index && id == request.payments[index].id())
      return bad_argument("the same payment ID occurs twice among the linked payments");
    if (is_given(request.terms_of(index).related) && id == request.terms_of(index).related)
      return bad_argument(
          "a list cannot capture, change, void or refund one of its own holds or payments");
  }
  return {};
}

// Returns the most postings that the book may add to the payment.
uint32_t count_added_postings(const Payment& payment, const PaymentTerms& terms) {
  if (payment.posting_count() != 0) return 0;
  if (terms.kind != PaymentKind::refund) return 1;
  return terms.amount ? 2 : kPaymentPostingsMax;
}

// Uses only the request, so that the size limit of a list does not depend on the book's state.
Result<void> check_size(const Compound& request) {
  const auto payments = request.payments;
  uint64_t leases[kLinkedPaymentsMax * kGuardsMax];
  size_t postings = 0, lease_count = 0, notes = 1;
  size_t entries = kSpareEntries + count_table_entries(request);
  for (size_t p = 0; p < payments.size(); ++p) {
    const Payment& payment = payments[p];
    const PaymentTerms& terms = request.terms_of(p);
    const uint32_t added = count_added_postings(payment, terms);
    postings += payment.posting_count() + added;
    entries += 2 + kIdEntryWords + terms.closes_account;
    notes += count_note_words(payment, terms, p == 0 ? nullptr : &payments[p - 1]) + 2 * added;
    for (const Lease& lease : std::span(payment.guards()).first(payment.guard_count()))
      if (std::count(leases, leases + lease_count, lease.place) == 0)
        leases[lease_count++] = lease.place;
  }
  notes -= commit::count_user_words(payments.front().user().size());
  if (postings > kLinkedPostingsMax) return bad_argument("postings: expected at most 64 in a list");
  if (4 * (entries + postings + lease_count) + notes <= kWideWordsMax) return {};
  return bad_argument(
      "the linked payments are too large for one commit: use fewer payments or leases, or shorter "
      "IDs and references");
}

}  // namespace

Result<void> check_postings(const Payment& payment) {
  if (payment.posting_count() < kPostingsMin || payment.posting_count() > kPostingsMax)
    return bad_argument("postings: expected 2 to 8, got " +
                        std::to_string(payment.posting_count()));
  const auto postings = postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i)
    if (postings[i].amount < 0) return at_posting(bad_argument(kNegativeAmount), payment, i);
  if (moves_nothing(payment))
    return at_posting(bad_argument("amount: expected more than zero in some posting"), payment, 0);
  if (has_remote_account(payment)) return {};
  for (const Posting& one : postings) {
    if (&one != &postings[0] && one.account.ledger == postings[0].account.ledger) continue;
    WideAmount sum = 0;
    for (const Posting& other : postings)
      if (other.account.ledger == one.account.ledger) sum += signed_amount(other);
    if (sum != 0) return bad_argument("postings: the debits must equal the credits in each ledger");
  }
  return {};
}

Result<void> check_single(const Payment& payment) {
  if (const char* defect = defect_beside_postings(payment)) return bad_argument(defect);
  Result<void> sound = check_postings(payment);
  const auto postings = postings_of(payment);
  if (payment.posting_count() != postings.size() || has_remote_account(payment)) return sound;
  // The first posting that is wrong is named, whatever is wrong with it.
  for (uint32_t i = 0; i < postings.size() && postings[i].amount >= 0; ++i)
    for (const Posting& earlier : postings.first(i))
      if (earlier.account.index == postings[i].account.index &&
          earlier.account.ledger != postings[i].account.ledger)
        return at_posting(bad_argument("the same account is given with two different ledgers"),
                          payment, i);
  return sound;
}

bool is_plain(const PaymentTerms& terms) {
  return terms.kind == PaymentKind::payment && terms.balanced == BalancedSide::none &&
         !terms.closes_account && !find_stray_term(terms);
}

size_t count_table_entries(const Compound& request) {
  constexpr size_t kChangedWords = 5, kRefundFloorEntries = 1;
  size_t entries = 0;
  for (size_t p = 0; p < request.terms.size(); ++p) {
    const PaymentKind kind = request.terms[p].kind;
    const uint32_t id_cells = count_id_text_cells(request.payments[p].id().value.size());
    if (kind == PaymentKind::hold) entries += (1 + id_cells) * kNewCellEntries + kHoldRingEntries;
    if (kind == PaymentKind::refund) entries += kNewCellEntries + kRefundFloorEntries;
    if (is_step_of_hold(kind)) entries += kChangedWords + kHoldRingEntries;
  }
  return entries;
}

uint64_t content_of(const Compound& request, size_t payment) {
  PaymentContent content;
  content.take(request.payments[payment]);
  content.relate(relation_of(request.terms_of(payment)));
  return content.hash();
}

Result<void> check_compound(const Compound& request) {
  const auto payments = request.payments;
  if (payments.empty() || payments.size() > kLinkedPaymentsMax)
    return bad_argument("payments: expected 1 to 32, with at most 64 postings");
  CASBOOK_ASSERT(request.terms.empty() || request.terms.size() == payments.size());
  CASBOOK_ASSERT(request.is_list || payments.size() == 1);
  for (size_t p = 0; p < payments.size(); ++p) {
    if (auto sound = check_payment(payments[p], request.terms_of(p)); !sound)
      return request.at_payment(sound.error(), p);
    if (payments.size() == 1) break;
    if (auto sound = check_against_others(request, p); !sound)
      return request.at_payment(sound.error(), p);
  }
  return request.is_list ? check_size(request) : Result<void>();
}

}  // namespace casbook::book
