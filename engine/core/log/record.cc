#include "log/record.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/inlining.h"
#include "log/payment_words.h"

namespace casbook::log {

namespace {

static_assert(kRecordHeadWords == 4, "the lanes begin anew behind the head");

// Fills the head of an image whose other words are known.
void seal(RecordImage& image, Kind kind, uint64_t position, uint64_t time_ms) {
  image.head[0] = 0;
  const uint64_t changes = image.changes.size() / 4, notes = image.notes.size();
  image.head[1] = uint64_t{image.words()} * 8 | changes >> 8 << 16 | notes >> 8 << 24 |
                  static_cast<uint64_t>(kind) << 32 | (changes & 0xff) << 40 |
                  (notes & 0xff) << 48 | uint64_t{kRecordFormat} << 56;
  image.head[2] = position;
  image.head[3] = time_ms;
  base::Checksum sum;
  sum.add(image.head, kRecordHeadWords);
  sum.add(image.changes.data(), image.changes.size());
  sum.add(image.notes.data(), image.notes.size());
  image.head[0] = sum.value();
}

uint64_t checksum_of(const uint64_t* words, uint32_t count) {
  const uint64_t head[kRecordHeadWords] = {0, words[1], words[2], words[3]};
  base::Checksum sum;
  sum.add(head, kRecordHeadWords);
  sum.add(words + kRecordHeadWords, count - kRecordHeadWords);
  return sum.value();
}

// The bound that a denied change would have crossed.
uint64_t crossed_bound(uint64_t old_value, const commit::EntryValue& entry) {
  int64_t sum;
  const bool overflow =
      __builtin_add_overflow(static_cast<int64_t>(old_value), static_cast<int64_t>(entry.a), &sum);
  const bool below =
      overflow ? static_cast<int64_t>(entry.a) < 0 : sum < static_cast<int64_t>(entry.b);
  return below ? entry.b : entry.c;
}

}  // namespace

Change resolve(const commit::EntryValue& entry, uint64_t agreed) {
  switch (entry.mode()) {
    case Mode::set:
      return {entry.where, entry.a, entry.b, entry.c};
    case Mode::add:
      return {entry.where, 0, agreed + entry.a, agreed};
    case Mode::deny:
      return {entry.where, entry.a, crossed_bound(agreed, entry), agreed};
    case Mode::guard:
    case Mode::check:
      break;
  }
  return {entry.where, entry.a, 0, 0};
}

RecordImage image_of(const Record& record) {
  RecordImage image{.head = {},
                    .changes = words_of({record.changes, record.change_count}),
                    .notes = {record.notes, record.note_count}};
  seal(image, record.kind, record.position.value, static_cast<uint64_t>(record.time_ms));
  return image;
}

std::span<const uint64_t> words_of(std::span<const Change> changes) {
  return {&changes.data()->where, 4 * changes.size()};
}

RecordImage image_of(const commit::WriteSet& set, std::span<const uint64_t> changes,
                     uint64_t position) {
  RecordImage image{.head = {}, .changes = changes, .notes = set.notes()};
  seal(image, set.kind(), position, set.time_ms());
  return image;
}

uint32_t encoded_words(uint64_t head) {
  const uint64_t changes = count_changes(head), notes = count_notes(head);
  const uint64_t words = (head & 0xffff) / 8;
  const bool sane = head >> 56 == kRecordFormat && changes <= kWideEntriesMax &&
                    notes <= kWideNoteWordsMax && words <= kRecordWordsMax &&
                    words == kRecordHeadWords + 4 * changes + notes;
  return sane ? static_cast<uint32_t>(words) : 0;
}

bool is_record(std::span<const uint64_t> words) {
  return words.size() >= kRecordHeadWords && encoded_words(words[1]) == words.size() &&
         words[0] == checksum_of(words.data(), static_cast<uint32_t>(words.size()));
}

void unpack(std::span<const uint64_t> words, Record& record) {
  record.kind = static_cast<Kind>((words[1] >> 32) & 0xff);
  record.change_count = count_changes(words[1]);
  record.note_count = count_notes(words[1]);
  record.position = {words[2]};
  record.time_ms = static_cast<int64_t>(words[3]);
  uint32_t n = kRecordHeadWords;
  for (uint32_t i = 0; i < record.change_count; ++i, n += 4)
    record.changes[i] = {words[n], words[n + 1], words[n + 2], words[n + 3]};
  for (uint32_t i = 0; i < record.note_count; ++i) record.notes[i] = words[n++];
}

bool decode(const uint64_t* words, uint32_t count, Record& record) {
  if (!is_record({words, count})) return false;
  unpack({words, count}, record);
  return true;
}

void encode(const RecordImage& image, EncodedRecord& record) {
  uint64_t* to = record.words;
  for (const std::span<const uint64_t> piece :
       {std::span<const uint64_t>(image.head), image.changes, image.notes})
    to = std::copy(piece.begin(), piece.end(), to);
  record.count = image.words();
}

void read_descriptor(const commit::Store& store, commit::Descriptor& descriptor, uint64_t lsn,
                     Record& record) {
  const uint64_t head = descriptor.head.load_relaxed();
  record.position = Position::of(descriptor.epoch.load_relaxed(), lsn);
  record.time_ms = static_cast<int64_t>(descriptor.time_ms.load_relaxed());
  record.kind = static_cast<Kind>((head >> 16) & 0xff);
  const commit::BodyPlace body = store.body_of(descriptor, head);
  record.change_count = body.count, record.note_count = body.note_count;
  for (uint32_t i = 0; i < record.change_count; ++i) {
    const commit::Entry& entry = body.entries[i];
    const commit::EntryValue value{entry.where.load_relaxed(), entry.a.load_relaxed(),
                                   entry.b.load_relaxed(), entry.c.load_relaxed()};
    record.changes[i] = resolve(value, body.agreed[i].lo.load_relaxed());
  }
  for (uint32_t i = 0; i < record.note_count; ++i) record.notes[i] = body.note[i].load_relaxed();
}

bool encode_payment(const commit::Store& store, commit::PaymentImage& payment, uint64_t lsn,
                    EncodedRecord& record) {
  return commit::take_checksum(payment.words) &&
         expand_payment(store.paid_cells(), payment, lsn, record);
}

// In place: recovery and every reader of the log pay this for every payment.
[[CASBOOK_FLATTEN]] bool expand_payment(const commit::PaidCells& paid,
                                        const commit::PaymentImage& payment, uint64_t lsn,
                                        EncodedRecord& record) {
  // Without agreed values the changes are the entries as they stand.
  uint64_t* const changes = record.words + kRecordHeadWords;
  const size_t change_words = size_t{4} * commit::entries_of(paid, payment, changes);
  if (change_words == 0) return false;
  const commit::PaymentWords& words = payment.words;
  const uint32_t note_count = commit::notes_of(payment, changes + change_words);
  RecordImage image{.head = {},
                    .changes = {changes, change_words},
                    .notes = {changes + change_words, note_count}};
  seal(image, Kind::payment, Position::of(commit::term_of(words), lsn).value,
       static_cast<uint64_t>(commit::date_of(words)));
  std::copy_n(image.head, kRecordHeadWords, record.words);
  record.count = image.words();
  return true;
}

}  // namespace casbook::log
