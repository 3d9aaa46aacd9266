// Release 0.1 stored a payment ID as it was written, with its blanks, its case and its braces.
// Releases 0.2 to 0.5 stored such an ID twice, in that spelling and in the canonical one. All of
// them stored up to 40 bytes of a text, in two entries, where a converted book has its digest.
#pragma once

#include <algorithm>

#include "book/spill/spilled_entries.h"

namespace casbook::migration {

inline book::IdForm find_canonical_form(const book::IdForm& stored) {
  if (stored.kind != book::kTextKind) return stored;
  const ExternalId id = ExternalId::of_words(ExternalId::Kind::text, stored.bytes, stored.words);
  book::IdForm form = stored;
  if (id.kind() == ExternalId::Kind::text) form.take(book::mark_recorded_id({id}).value);
  return form;
}

inline bool has_former_spelling(const book::SpillEntry& entry) {
  return entry.is_id() && !find_canonical_form(entry.form()).is_same(entry.form());
}

// Returns the entry under its canonical ID. One that changes is marked for the filter, because no
// bucket has noted its date.
inline book::SpillWords respell(const book::SpillEntry& entry) {
  book::SpillWords words{};
  if (has_former_spelling(entry)) {
    words = book::encode_spilled_id(find_canonical_form(entry.form()), book::answer_of(entry));
    words[0] |= book::SpillEntry::kFilteredBit;
  } else {
    std::ranges::copy(entry.words(), words.begin());
  }
  return words;
}

// Returns whether two entries stand for one write of one ID or cell.
inline bool is_same_entry(const book::SpillEntry& one, const book::SpillEntry& other) {
  if (one.position() != other.position() || one.kind() != other.kind()) return false;
  if (one.is_id()) return one.form().is_same(other.form()) && one.content() == other.content();
  const book::HoldCell cell = book::cell_of(one);
  const book::HoldCell other_cell = book::cell_of(other);
  return book::HoldKey::of(cell) == book::HoldKey::of(other_cell) &&
         cell.account() == other_cell.account();
}

}  // namespace casbook::migration
