#include "book/pay/compound.h"

#include "base/error.h"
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

Result<void> check_payment(const Compound& request, const Payment& payment) {
  if (const char* defect = defect_beside_postings(payment)) return bad_argument(defect);
  const Posting& first = payment.postings()[0];
  if (request.kind == PaymentKind::hold) {
    if (payment.posting_count() != 1 || first.side != Side::debit)
      return bad_argument("postings of a hold: expected one debit");
    if (first.amount <= 0) return bad_argument("amount: expected 1 to 2^63-1 minor units");
    if (request.ttl.count() < 1 || (request.ttl > kHoldTtlMax && request.ttl != kHoldForever))
      return bad_argument("ttl: expected 1 ms to 100 years, or no expiry");
    return {};
  }
  if (!request.is_list() && request.related.value.kind() == ExternalId::Kind::none)
    return bad_argument(request.refund ? "refund: the ID of the payment to refund is missing"
                                       : "the ID of the hold is missing");
  if (request.related == payment.id())
    return bad_argument(std::string("a ") + payment_kind_name(request.kind) +
                        " needs a payment ID of its own");
  if (request.refund && request.refund->amount) {
    if (payment.posting_count() != 0)
      return bad_argument("refund: expected an amount or postings, not both");
    if (*request.refund->amount <= 0)
      return bad_argument("amount: expected 1 to 2^63-1 minor units");
  }
  return request.refund && payment.posting_count() == 0 ? Result<void>() : check_postings(payment);
}

// Counts by the request alone, so that a list is taken or refused whatever the book holds.
Result<void> check_size(std::span<const Payment> payments) {
  uint64_t leases[kLinkedPaymentsMax * kGuardsMax];
  size_t postings = 0, lease_count = 0, entries = kSpareEntries, notes = 1;
  for (const Payment& payment : payments) {
    IdForm form;
    form.take(payment.id().value);
    postings += payment.posting_count();
    entries += 2 + (form.is_long() ? 2 : 1) * kIdEntryWords;
    notes += count_note_words(payment, &payment == payments.data() ? nullptr : &payment - 1);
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
    if (postings[i].amount <= 0)
      return at_posting(bad_argument("amount: expected 1 to 2^63-1 minor units"), payment, i);
  if (has_remote_account(payment)) return {};
  for (const Posting& one : postings) {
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
  for (uint32_t i = 0; i < postings.size() && postings[i].amount > 0; ++i)
    for (const Posting& earlier : postings.first(i))
      if (earlier.account.index == postings[i].account.index &&
          earlier.account.ledger != postings[i].account.ledger)
        return at_posting(bad_argument("the same account is given with two different ledgers"),
                          payment, i);
  return sound;
}

Relation relation_of(const Compound& request) {
  return {request.kind, request.related,
          request.refund ? request.refund->amount.value_or(0) : request.ttl.count()};
}

uint64_t content_of(const Compound& request, size_t payment) {
  PaymentContent content;
  content.take(request.payments[payment]);
  content.relate(request.kind, request.related, relation_of(request).term);
  return content.hash();
}

Result<void> check_compound(const Compound& request) {
  const auto payments = request.payments;
  if (payments.empty() || payments.size() > kLinkedPaymentsMax)
    return bad_argument("payments: expected 1 to 32, with at most 64 postings");
  for (size_t p = 0; p < payments.size(); ++p) {
    if (auto sound = check_payment(request, payments[p]); !sound)
      return request.at_payment(sound.error(), p);
    for (const Payment& earlier : payments.first(p))
      if (earlier.id() == payments[p].id())
        return request.at_payment(
            bad_argument("the same payment ID occurs twice among the linked payments"), p);
  }
  return request.is_list() ? check_size(payments) : Result<void>();
}

}  // namespace casbook::book
