#include "history/index/keys.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/inlining.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/stays.h"

namespace casbook::past {

namespace {

constexpr IndexKey kPaymentKeyBit = IndexKey{1} << (kIndexKeyBits - 1);

// For a posting that does not write the available balance, such as the debit of a whole capture.
IndexKey key_of_other_posting(uint64_t account_index) { return account_index << 2 | 2; }

IndexKey key_of_canonical_id(ExternalId::Kind kind, const std::array<uint64_t, 5>& words) {
  return key_of_tag(base::hash_bytes(words.data(), sizeof words, static_cast<uint64_t>(kind)));
}

void add_keys_of_payment(const book::Tables& tables, const log::Record& record,
                         const PaymentInfo& payment, std::vector<IndexKey>& keys) {
  keys.push_back(key_of_payment(payment.id));
  if (payment.related.value.kind() != ExternalId::Kind::none)
    keys.push_back(key_of_payment(payment.related));
  if (!payment.executed) return;
  for (const Posting& posting : book::postings_of(payment))
    if (!book::find_change(record, tables.account(posting.account.index), book::kAvailable))
      keys.push_back(key_of_other_posting(posting.account.index));
}

}  // namespace

IndexKey key_of_payment(const PaymentId& id) {
  const ExternalId canonical = id.value.canonical();
  return key_of_canonical_id(canonical.kind(), canonical.words());
}

IndexKey key_of_tag(uint64_t tag) { return kPaymentKeyBit | tag % kPaymentKeyBit; }

IndexKey key_of_balance(uint64_t account_index, uint32_t word) {
  CASBOOK_ASSERT(word <= book::kHeld && account_index <= UINT32_MAX);
  return account_index << 2 | word;
}

std::vector<IndexKey> list_keys_of_account(uint64_t account_index) {
  return {key_of_balance(account_index, book::kAvailable),
          key_of_balance(account_index, book::kHeld), key_of_other_posting(account_index)};
}

void add_keys(const book::Tables& tables, const log::Record& record, std::vector<IndexKey>& keys) {
  for (const log::Change& change : std::span(record.changes, record.change_count)) {
    const uint64_t account = tables.account_of(change.unit());
    if (account != UINT64_MAX && change.writes() && change.word() <= book::kHeld)
      keys.push_back(key_of_balance(account, change.word()));
  }
  for (const uint64_t tag : book::list_inherited_tags(record)) keys.push_back(key_of_tag(tag));
  if (PaymentInfo payment; book::read_payment_record(tables, record, payment))
    return add_keys_of_payment(tables, record, payment, keys);
  for (const PaymentInfo& payment : book::read_payments(tables, record))
    add_keys_of_payment(tables, record, payment, keys);
}

[[CASBOOK_FLATTEN]] bool try_add_keys(const commit::PaymentImage& payment,
                                      std::vector<IndexKey>& keys) {
  const commit::PaymentWords& words = payment.words;
  const auto kind = static_cast<ExternalId::Kind>(commit::id_kind_of(words));
  const bool is_canonical = kind == ExternalId::Kind::number || kind == ExternalId::Kind::uuid;
  const commit::PaymentExtension* const extension = commit::extension_of(payment);
  if (!is_canonical ||
      (extension && (extension->shape.postings != 2 || extension->shape.id_text_bytes != 0)))
    return false;
  const commit::PaymentPlaces places = commit::places_of(words);
  keys.push_back(key_of_balance(places.debited, book::kAvailable));
  keys.push_back(key_of_balance(places.credited, book::kAvailable));
  keys.push_back(key_of_canonical_id(kind, {words.id[0], words.id[1]}));
  return true;
}

}  // namespace casbook::past
