#include "log/payment_words.h"

#include <cstring>

#include "base/assert.h"

namespace casbook::log {

namespace {

using commit::kPaidEntryWords;

// Reads a payment's words from where its record has them. They mean nothing for another record, but
// nothing is read out of bounds.
class PaymentGuess {
 public:
  PaymentGuess(const commit::PaidCells& paid, std::span<const Change> changes,
               std::span<const uint64_t> notes, commit::PaymentImage& payment)
      : paid_(paid),
        changes_(changes),
        notes_(notes),
        words_(payment.words),
        extension_(payment.extension) {}

  bool make(uint64_t term) {
    words_ = {};
    shape_ = {};
    if (!split_notes() || !take_postings() || !take_bucket()) return false;
    take_slots();
    take_lease();
    if (!take_texts() || !shape_.is_valid()) return false;
    commit::set_postings({postings_, shape_.postings}, words_, extension_);
    const commit::PaymentPlaces accounts = commit::places_of(words_);
    places_.debited = accounts.debited;
    places_.credited = accounts.credited;
    places_.extension_slots = needs_extension() ? shape_.slots() : 0;
    if (!commit::has_places(paid_, places_)) return false;
    commit::set_places(words_, places_);
    const uint64_t print =
        paid_.id_bucket.print_at(new_prints_, static_cast<uint32_t>(places_.entry));
    words_.head = commit::make_payment_head(notes_[0] >> 32, term, print, shape_.is_credit(0));
    return true;
  }

 private:
  bool split_notes() {
    id_bytes_ = notes_[0] >> 8 & 0xff;
    shape_.postings = notes_[0] >> 16 & 15;
    const size_t id_words = commit::count_id_words(id_bytes_);
    const size_t content_words = 2 + size_t{2} * shape_.postings;
    shape_.user_words = commit::count_noted_user_words(notes_[0]);
    const size_t fixed_words = 1 + id_words + content_words + shape_.user_words;
    if (id_bytes_ > kPaymentIdBytesMax || shape_.postings > kPostingsMax ||
        shape_.user_words > commit::kUserWordsMax || notes_.size() < fixed_words)
      return false;
    id_ = notes_.subspan(1, id_words);
    content_ = notes_.subspan(1 + id_words, content_words);
    reference_ = notes_.subspan(1 + id_words + content_words, notes_.size() - fixed_words);
    std::ranges::copy(notes_.last(shape_.user_words), extension_.user);
    return true;
  }

  bool take_postings() {
    if (changes_.size() < shape_.postings) return false;
    words_.user_data[0] = content_[0];
    words_.user_data[1] = content_[1];
    const auto accounts = changes_.first(shape_.postings);
    for (uint32_t i = 0; i < shape_.postings; ++i) {
      const uint64_t account = content_[2 + 2 * i] >> 1;
      const auto change = std::ranges::find(accounts, paid_.account(account), &Change::unit);
      if (change == accounts.end()) return false;
      postings_[i] = {account, content_[3 + 2 * i], change->prior, change->old_value};
      shape_.sides |= static_cast<uint32_t>(content_[2 + 2 * i] & 1) << i;
    }
    changes_ = changes_.subspan(shape_.postings);
    return true;
  }

  bool take_bucket() {
    if (!changes_.empty() && changes_[0].word() == commit::kPaidGone) {
      words_.gone[0] = changes_[0].old_value & commit::kGoneMask;
      words_.gone[1] = changes_[0].new_value & commit::kGoneMask;
      changes_ = changes_.subspan(1);
    }
    if (changes_.size() < 1 + kPaidEntryWords) return false;
    const Change& prints = changes_[0];
    words_.bucket_version = prints.prior;
    words_.prints = prints.old_value;
    new_prints_ = prints.new_value;
    places_.bucket = (prints.unit() - paid_.first_bucket) / paid_.bucket_units;
    changes_ = changes_.subspan(1);
    for (int i = 0; i < 2 && changes_.size() >= kPaidEntryWords; ++i) {
      take_id_entry(changes_.first(kPaidEntryWords));
      changes_ = changes_.subspan(kPaidEntryWords);
    }
    return true;
  }

  void take_id_entry(std::span<const Change> entry) {
    const bool is_rest = entry[2].new_value == 0;  // only the first entry has an answer
    uint64_t* const former = is_rest ? extension_.former_rest : words_.former;
    for (size_t i = 0; i < entry.size(); ++i) former[i] = entry[i].old_value;
    if (is_rest) {
      shape_.has_id_rest = true;
      extension_.id_rest[0] = entry[0].new_value;
      extension_.id_rest[1] = entry[1].new_value;
      extension_.id_rest[2] = entry[3].new_value;
      return;
    }
    words_.id[0] = entry[0].new_value;
    words_.id[1] = entry[1].new_value;
    words_.answer = entry[2].new_value;
    extension_.placed_content = entry[3].new_value;
    places_.entry = (entry[0].word() - commit::kPaidEntry) / kPaidEntryWords;
  }

  void take_slots() {
    shape_.is_placed = !changes_.empty() && changes_.back().unit() == paid_.slot_head;
    if (!shape_.is_placed) return;
    extension_.slots_version = changes_.back().prior;
    changes_ = changes_.first(changes_.size() - 1);
  }

  void take_lease() {
    if (changes_.empty()) return;
    const uint64_t lease_units = paid_.lease(1) - paid_.lease(0);
    places_.lease_plus_1 = (changes_.back().unit() - paid_.first_lease) / lease_units + 1;
    words_.token = changes_.back().prior;
  }

  bool take_texts() {
    if (reference_.size() > commit::kReferenceWordsMax) return false;
    std::ranges::copy(reference_, extension_.reference);
    shape_.reference_bytes = static_cast<uint32_t>(
        strnlen(reinterpret_cast<const char*>(extension_.reference), reference_.size_bytes()));
    if (commit::count_reference_words(shape_.reference_bytes) != reference_.size() ||
        !is_padded(reference_, shape_.reference_bytes))
      return false;
    if (id_bytes_ == (words_.answer >> 3 & 63)) return true;
    shape_.id_text_bytes = id_bytes_;
    std::ranges::copy(id_, extension_.id_text);
    return is_padded(id_, id_bytes_);
  }

  // A packed payment keeps only the bytes of its texts.
  static bool is_padded(std::span<const uint64_t> words, size_t bytes) {
    const auto padding = std::as_bytes(words).subspan(bytes);
    return std::ranges::count(padding, std::byte{}) == std::ssize(padding);
  }

  bool needs_extension() const {
    return shape_.postings > 2 || shape_.has_id_rest || shape_.id_text_bytes != 0 ||
           shape_.reference_bytes != 0 || shape_.user_words != 0 || shape_.is_placed;
  }

  const commit::PaidCells& paid_;
  std::span<const Change> changes_;  // that have not been taken yet
  const std::span<const uint64_t> notes_;
  commit::PaymentWords& words_;
  commit::PaymentExtension& extension_;
  commit::ExtensionShape& shape_ = extension_.shape;
  std::span<const uint64_t> id_, content_, reference_;  // parts of the notes
  uint32_t id_bytes_ = 0;
  uint64_t new_prints_ = 0;
  commit::PaymentPlaces places_;
  commit::PaidPosting postings_[kPostingsMax];
};

}  // namespace

bool find_payment_words(const commit::PaidCells& paid, std::span<const uint64_t> record,
                        commit::PaymentImage& payment) {
  CASBOOK_ASSERT(record.size() >= kRecordHeadWords && encoded_words(record[1]) == record.size());
  const uint32_t count = count_changes(record[1]);
  const auto notes = record.last(count_notes(record[1]));
  const Position position{record[2]};
  if (count > commit::kPaymentEntriesMax || notes.size() < commit::kPaymentNotes) return false;
  Change changes[commit::kPaymentEntriesMax];
  std::memcpy(changes, &record[kRecordHeadWords], count * sizeof(Change));
  EncodedRecord again;
  return PaymentGuess(paid, {changes, count}, notes, payment).make(position.term()) &&
         expand_payment(paid, payment, position.lsn(), again) &&
         std::ranges::equal(again.span(), record);
}

}  // namespace casbook::log
