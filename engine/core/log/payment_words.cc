#include "log/payment_words.h"

#include <cstring>

#include "base/assert.h"

namespace casbook::log {

namespace {

// Two accounts, the bucket's prints, and the four words of the ID's entry.
constexpr uint32_t kPaymentChangesMin = 3 + commit::kPaidEntryWords;

// Reads the words from where a payment's record has them. They mean nothing for another record.
bool guess_payment_words(const commit::PaidCells& paid, std::span<const Change> changes,
                         std::span<const uint64_t> notes, uint64_t term,
                         commit::PaymentWords& words) {
  const bool is_credit_first = notes[5] & 1;
  commit::PaymentPlaces places{.debited = notes[is_credit_first ? 7 : 5] >> 1,
                               .credited = notes[is_credit_first ? 5 : 7] >> 1};
  words = {.id = {notes[1], notes[2]}, .amount = notes[6], .user_data = {notes[3], notes[4]}};
  const size_t first = places.debited < places.credited ? 0 : 1;
  for (size_t i = 0; i < 2; ++i) {
    words.version[first ^ i] = changes[i].prior;
    words.before[first ^ i] = changes[i].old_value;
  }
  changes = changes.subspan(2);
  if (changes[0].word() == commit::kPaidGone) {
    words.gone[0] = changes[0].old_value & commit::kGoneMask;
    words.gone[1] = changes[0].new_value & commit::kGoneMask;
    changes = changes.subspan(1);
  }
  if (changes.size() < 1 + commit::kPaidEntryWords) return false;
  const Change& prints = changes[0];
  const auto entry = changes.subspan(1, commit::kPaidEntryWords);
  words.bucket_version = prints.prior;
  words.prints = prints.old_value;
  words.answer = entry[2].new_value;
  for (size_t i = 0; i < entry.size(); ++i) words.former[i] = entry[i].old_value;
  places.bucket = (prints.unit() - paid.first_bucket) / paid.bucket_units;
  places.entry = (entry[0].word() - commit::kPaidEntry) / commit::kPaidEntryWords;
  if (changes.size() > 1 + entry.size()) {
    const uint64_t lease_units = paid.lease(1) - paid.lease(0);
    places.lease_plus_1 = (changes.back().unit() - paid.first_lease) / lease_units + 1;
    words.token = changes.back().prior;
  }
  if (!commit::has_places(paid, places)) return false;
  commit::set_places(words, places);
  const uint64_t print =
      paid.id_bucket.print_at(prints.new_value, static_cast<uint32_t>(places.entry));
  words.head = commit::make_payment_head(notes[0] >> 32, term, print, is_credit_first);
  return true;
}

}  // namespace

bool find_payment_words(const commit::PaidCells& paid, std::span<const uint64_t> record,
                        commit::PaymentWords& words) {
  CASBOOK_ASSERT(record.size() >= kRecordHeadWords && encoded_words(record[1]) == record.size());
  const uint32_t count = count_changes(record[1]);
  const Position position{record[2]};
  if (count < kPaymentChangesMin || count > commit::kPaymentEntriesMax ||
      count_notes(record[1]) != commit::kPaymentNotes)
    return false;
  Change changes[commit::kPaymentEntriesMax];
  std::memcpy(changes, &record[kRecordHeadWords], count * sizeof(Change));
  EncodedRecord again;
  return guess_payment_words(paid, {changes, count}, record.last(commit::kPaymentNotes),
                             position.term(), words) &&
         expand_payment(paid, words, position.lsn(), again) &&
         std::ranges::equal(again.span(), record);
}

}  // namespace casbook::log
