#include "history/journal_piece.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "journal/value_sum.h"

namespace casbook::history {

namespace {

// A piece and its frames fit into a core's cache. Its last frame is only partly filled.
constexpr size_t kPieceBytes = 256 << 10;
constexpr size_t kWordsInChange = sizeof(log::Change) / sizeof(uint64_t);

// Returns what commit::notes_of() would return.
uint32_t count_packed_notes(const commit::PaymentImage& payment) {
  if (!commit::is_extended(payment.words)) return commit::kPaymentNotes;
  const commit::ExtensionShape& shape = payment.extension.shape;
  const uint32_t stored_id_words = 2 + (shape.has_id_rest ? commit::kIdRestWords : 0);
  const uint32_t id_words = shape.id_text_bytes != 0 ? shape.id_text_words() : stored_id_words;
  return 1 + id_words + 2 + 2 * shape.postings +
         commit::count_reference_words(shape.reference_bytes) + shape.user_words;
}

class PieceDecoder {
 public:
  PieceDecoder(const commit::Store& book, const PiecePlan& plan, Range records)
      : paid_(book.paid_cells()), tables_(book), plan_(plan), records_(records), frames_(paid_) {
    if (const Range indexed = intersect(plan.indexed, records); !indexed.is_empty())
      decoded_.keys.emplace(plan.indexed.first, indexed);
  }

  // Returns false unless the body has these records.
  bool add_body(std::span<const std::byte> bytes, Position first, uint64_t count) {
    journal::BodyReader body(bytes);
    const bool has_layout = body.has_layout(paid_);
    for (uint64_t lsn = first.lsn(); lsn < first.lsn() + count; ++lsn) {
      if (lsn > records_.last) return true;
      const bool is_wanted = lsn >= records_.first;
      if (!(is_wanted ? body.next(record_) : body.skip(record_)) ||
          record_.position != Position::of(first.term(), lsn))
        return false;
      if (!is_wanted) continue;
      if (!record_.is_packed())
        add_record();
      else if (!has_layout || !try_add_payment())
        return false;
    }
    return body.is_at_end();
  }

  DecodedPiece finish() {
    frames_.end_frame();
    decoded_.frames = frames_.take_frames();
    return std::move(decoded_);
  }

 private:
  bool is_new() const { return record_.position.lsn() >= plan_.first_new_lsn; }
  bool is_indexed() const { return plan_.indexed.has(record_.position.lsn()); }

  void add_record() {
    const std::span<const uint64_t> words = record_.encoded;
    if (is_indexed()) decoded_.keys->add(tables_, words);
    if (!is_new()) return;
    decoded_.last = record_.position;
    decoded_.sum += journal::sum_changes(
        words.subspan(log::kRecordHeadWords, kWordsInChange * log::count_changes(words[1])));
    if (!plan_.has_archive) return;
    if (record_.item.empty())
      frames_.add(words);
    else
      frames_.copy(record_, date_in(words), words.size_bytes());
  }

  // Returns false if the payment names a cell that the book lacks.
  bool try_add_payment() {
    const commit::PaymentImage& payment = record_.payment;
    uint64_t changes[kWordsInChange * commit::kPaymentEntriesMax];
    const size_t change_words = kWordsInChange * commit::entries_of(paid_, payment, changes);
    if (change_words == 0) return false;
    if (is_indexed()) decoded_.keys->add(payment, record_.position.lsn());
    if (!is_new()) return true;
    decoded_.last = record_.position;
    decoded_.sum += journal::sum_changes({changes, change_words});
    const size_t words = log::kRecordHeadWords + change_words + count_packed_notes(payment);
    if (plan_.has_archive)
      frames_.copy(record_, commit::date_of(payment.words), words * sizeof(uint64_t));
    return true;
  }

  const commit::PaidCells paid_;
  const book::Tables tables_;
  const PiecePlan plan_;
  const Range records_;
  journal::BodyRecord record_;
  FrameMaker frames_;
  DecodedPiece decoded_;
};

}  // namespace

void JournalPiece::begin(uint64_t first_lsn) {
  first_lsn_ = first_lsn;
  entries_.clear();
  used_words_ = 0;
  decoded_.reset();
}

void JournalPiece::add(const journal::Entry& entry) {
  const journal::EntryHeader& header = entry.header;
  CASBOOK_ASSERT(header.count != 0);
  entries_.push_back(
      {Position::of(header.term, header.first_lsn), header.count, used_words_, entry.body.size()});
  used_words_ += entry.body.size() / sizeof(uint64_t) + 1;
  words_.resize(std::max(words_.size(), used_words_));
  std::memcpy(&words_[entries_.back().at], entry.body.data(), entry.body.size());
}

bool JournalPiece::is_full() const { return used_words_ * sizeof(uint64_t) >= kPieceBytes; }

void JournalPiece::decode(const commit::Store& book, const PiecePlan& plan) {
  CASBOOK_ASSERT(!is_empty() && !decoded_);
  const uint64_t last_lsn = entries_.back().first.lsn() + entries_.back().count - 1;
  PieceDecoder decoder(book, plan, {first_lsn_, std::min(last_lsn, plan.indexed.last)});
  for (const Body& body : entries_) {
    const auto bytes = std::as_bytes(std::span(words_).subspan(body.at)).first(body.bytes);
    if (!decoder.add_body(bytes, body.first, body.count)) return;
  }
  decoded_ = decoder.finish();
}

}  // namespace casbook::history
