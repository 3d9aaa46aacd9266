#include "history/index/keys.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "base/id_spelling.h"
#include "base/inlining.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_ownership.h"

namespace casbook::history {

namespace {

// For a posting that does not write the available balance. Payers write it even if it stays the
// same, but the format of records does not demand that.
IndexKey key_of_other_posting(uint64_t account_index) { return account_index << 2 | 2; }

IndexKey key_of_canonical_id(ExternalId::Kind kind, const std::array<uint64_t, 5>& words) {
  return key_of_tag(base::hash_bytes(words.data(), sizeof words, static_cast<uint64_t>(kind)));
}

[[gnu::noinline]] IndexKey key_of_text_slow(std::string_view text,
                                            const std::array<uint64_t, 5>& words) {
  const auto size = static_cast<uint8_t>(text.size());
  if (size <= kIdBytesMax)
    return key_of_payment({ExternalId::of_words(ExternalId::Kind::text, size, words)});
  const auto id = PaymentId::parse(text);
  return key_of_payment(id ? *id : PaymentId{});
}

// Returns key_of_payment() for an ID in the form of a record's notes, mostly without building it.
// Precondition: `noted` has commit::count_id_words(size) words.
IndexKey key_of_noted_id(ExternalId::Kind kind, uint8_t size, const uint64_t* noted) {
  std::array<uint64_t, 5> words{noted[0], noted[1]};
  if (commit::count_id_words(size) > 2) std::copy_n(noted + 2, commit::kIdRestWords, &words[2]);
  if (kind != ExternalId::Kind::text ||
      base::is_canonical_text(static_cast<uint64_t>(kind), size, noted))
    return key_of_canonical_id(kind, words);
  return key_of_text_slow({reinterpret_cast<const char*>(noted), size}, words);
}

// The parts of a payment's notes that give keys. book/accounts/payment_record.h has their layout.
class KeyedNotes {
 public:
  // Returns false if the notes have terms, or end too early.
  bool split(std::span<const uint64_t> notes) {
    constexpr size_t kUserDataWords = 2;
    if (notes.empty()) return false;
    const auto kind = static_cast<PaymentKind>(notes[0] >> 20 & 7);
    const bool has_related = kind == PaymentKind::capture || kind == PaymentKind::refund;
    if (kind > PaymentKind::hold_change) return false;
    const size_t postings_at = count_words_of_id(notes[0]) + kUserDataWords;
    const size_t related_at = postings_at + 2 * (notes[0] >> 16 & 15);
    if (related_at + has_related > notes.size()) return false;
    id_ = notes.data();
    postings_ = notes.subspan(postings_at, related_at - postings_at);
    related_ = has_related ? &notes[related_at] : nullptr;
    return !has_related || related_at + count_words_of_id(*related_) <= notes.size();
  }

  // `keys` has the keys of the record's balances from `first_key` on.
  void add_other_postings(std::vector<IndexKey>& keys, size_t first_key) const {
    for (size_t at = 0; at < postings_.size(); at += 2) {
      const auto account = static_cast<uint32_t>(postings_[at] >> 1);
      const auto own_keys = std::span(keys).subspan(first_key);
      if (std::ranges::count(own_keys, key_of_balance(account, book::kAvailable)) == 0)
        keys.push_back(key_of_other_posting(account));
    }
  }

  void add_ids(std::vector<IndexKey>& keys) const {
    keys.push_back(key_of_id(id_));
    if (related_) keys.push_back(key_of_id(related_));
  }

 private:
  static uint8_t size_of_id(uint64_t head) { return static_cast<uint8_t>(head >> 8); }
  static size_t count_words_of_id(uint64_t head) {
    return 1 + commit::count_id_words(size_of_id(head));
  }
  static IndexKey key_of_id(const uint64_t* head) {
    return key_of_noted_id(static_cast<ExternalId::Kind>(*head & 15), size_of_id(*head), head + 1);
  }

  // Each of the two IDs begins with its head.
  const uint64_t* id_ = nullptr;
  const uint64_t* related_ = nullptr;
  std::span<const uint64_t> postings_;
};

// Precondition: `changes` are whole log::Changes.
void add_keys_of_balances(const book::Tables& tables, std::span<const uint64_t> changes,
                          std::vector<IndexKey>& keys) {
  const commit::Unit first_account = tables.account(0);
  const uint64_t account_count = tables.reserved_accounts();
  for (size_t at = 0; at < changes.size(); at += sizeof(log::Change) / sizeof(uint64_t)) {
    const log::Change change{.where = changes[at]};
    const uint64_t account = change.unit() - first_account;
    if (account < account_count && change.writes() && change.word() <= book::kHeld)
      keys.push_back(key_of_balance(account, change.word()));
  }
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
  add_keys_of_balances(tables, log::words_of({record.changes, record.change_count}), keys);
  for (const uint64_t tag : book::list_inherited_tags(record)) keys.push_back(key_of_tag(tag));
  if (PaymentInfo payment; book::read_payment_record(tables, record, payment))
    return add_keys_of_payment(tables, record, payment, keys);
  for (const PaymentInfo& payment : book::read_payments(tables, record))
    add_keys_of_payment(tables, record, payment, keys);
}

// The accounts of a packed payment differ, and it writes the available balance of each.
[[CASBOOK_FLATTEN]] void add_keys(const commit::PaymentImage& payment,
                                  std::vector<IndexKey>& keys) {
  const commit::PaymentWords& words = payment.words;
  const commit::PaymentPlaces places = commit::places_of(words);
  keys.push_back(key_of_balance(places.debited, book::kAvailable));
  keys.push_back(key_of_balance(places.credited, book::kAvailable));
  std::array<uint64_t, 5> id{words.id[0], words.id[1]};
  if (const commit::PaymentExtension* const extension = commit::extension_of(payment)) {
    const commit::ExtensionShape& shape = extension->shape;
    for (const commit::PaidPosting& posting : std::span(extension->further, shape.postings - 2))
      keys.push_back(key_of_balance(posting.account, book::kAvailable));
    if (shape.id_text_bytes != 0) {
      const auto size = static_cast<uint8_t>(shape.id_text_bytes);
      return keys.push_back(key_of_noted_id(ExternalId::Kind::text, size, extension->id_text));
    }
    if (shape.has_id_rest) std::ranges::copy(extension->id_rest, &id[2]);
  }
  // The entries have the ID as it was sent.
  const auto kind = static_cast<ExternalId::Kind>(commit::id_kind_of(words));
  const auto size = static_cast<uint8_t>(std::min<uint64_t>(words.answer >> 3 & 63, sizeof id));
  keys.push_back(key_of_noted_id(kind, size, id.data()));
}

[[CASBOOK_FLATTEN]] bool try_add_keys(const book::Tables& tables, std::span<const uint64_t> record,
                                      std::vector<IndexKey>& keys) {
  const auto kind = static_cast<log::Kind>(record[1] >> 32 & 0xff);
  const bool is_executed = kind == log::Kind::payment || kind == log::Kind::hold ||
                           kind == log::Kind::hold_void || kind == log::Kind::hold_expiry;
  const auto notes = record.last(log::count_notes(record[1]));
  KeyedNotes keyed;
  if ((!is_executed && kind != log::Kind::refusal) || !keyed.split(notes)) return false;
  const size_t first_key = keys.size();
  add_keys_of_balances(
      tables, record.first(record.size() - notes.size()).subspan(log::kRecordHeadWords), keys);
  if (is_executed) keyed.add_other_postings(keys, first_key);
  keyed.add_ids(keys);
  return true;
}

}  // namespace casbook::history
