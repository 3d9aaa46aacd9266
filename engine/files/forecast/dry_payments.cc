#include "files/forecast/dry_payments.h"

#include "base/assert.h"
#include "book/postings.h"

namespace casbook::files {

namespace {

std::string posting_key(const PaymentId& id, uint32_t posting) {
  return key_of(id) + '\n' + std::to_string(posting);
}

// The position tells a payment of the book from a row that uses its id again after the window.
std::string sum_key(const PaymentInfo& original, uint32_t posting) {
  return posting_key(original.id, posting) + '\n' + std::to_string(original.position.value);
}

}  // namespace

Result<void> DryPayments::put(const Payment& payment, PaymentKind kind) {
  const auto postings = book::postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i) {
    const Posting& posting = postings[i];
    const SpoolMap::Value value{uint64_t{posting.account.index} << 32 | posting.account.ledger,
                                static_cast<uint64_t>(posting.side),
                                static_cast<uint64_t>(posting.amount)};
    if (auto put = postings_.put(posting_key(payment.id(), i), value); !put) return put;
  }
  return heads_.put(key_of(payment.id()), {1, static_cast<uint64_t>(kind), postings.size()});
}

Result<void> DryPayments::put_refusal(const PaymentId& id) { return heads_.put(key_of(id), {}); }

Result<std::optional<PaymentInfo>> DryPayments::find(const PaymentId& id) {
  const auto head = heads_.find(key_of(id));
  if (!head) return head.error();
  if (!*head) return std::optional<PaymentInfo>();
  const auto [executed, kind, count] = **head;
  PaymentInfo payment;
  payment.id = id;
  payment.executed = executed != 0;
  payment.record_held = true;
  payment.kind = static_cast<PaymentKind>(kind);
  payment.posting_count = static_cast<uint32_t>(count);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    const auto posting = postings_.find(posting_key(id, i));
    if (!posting) return posting.error();
    CASBOOK_ASSERT(posting->has_value());
    const auto [account, side, amount] = **posting;
    payment.postings[i] = {{static_cast<uint32_t>(account >> 32), static_cast<uint32_t>(account)},
                           static_cast<Side>(side),
                           static_cast<Amount>(amount)};
  }
  return std::optional(payment);
}

Result<void> DryPayments::put_refunded(const PaymentInfo& original, const book::Refunded& sums) {
  for (uint32_t i = 0; i < original.posting_count; ++i)
    if (auto put = sums_.put(sum_key(original, i), {static_cast<uint64_t>(sums[i])}); !put)
      return put;
  return {};
}

Result<std::optional<book::Refunded>> DryPayments::find_refunded(const PaymentInfo& original) {
  book::Refunded sums{};
  for (uint32_t i = 0; i < original.posting_count; ++i) {
    const auto sum = sums_.find(sum_key(original, i));
    if (!sum) return sum.error();
    if (!*sum) return std::optional<book::Refunded>();
    sums[i] = static_cast<Amount>((**sum)[0]);
  }
  return std::optional(sums);
}

}  // namespace casbook::files
