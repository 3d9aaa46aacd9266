// The encoding of a payment ID in its bucket. Each ID takes one entry, except in a book that is not
// converted, where a long form continues in a second one.
#pragma once

#include <utility>

#include "book/ids/id_form.h"
#include "book/layout.h"
#include "commit/read.h"

namespace casbook::book {

// These bits of an answer hold the index of the ID's second entry plus 1, or 0 if it has none.
constexpr uint64_t kContinuationMask = 7;

// undated:1 | time:43 | code:8 | kind:3 | bytes:6 | continuation entry + 1:3
inline uint64_t pack_answer(int64_t time_ms, uint8_t code, const IdForm& id) {
  return (id.is_undated ? kUndated : 0) | static_cast<uint64_t>(time_ms) << 20 |
         uint64_t{code} << 12 | uint64_t{id.kind} << 9 | uint64_t{id.bytes} << 3;
}

constexpr uint32_t word_of(uint32_t entry, uint32_t word) {
  return kEntries + entry * kIdEntryWords + word;
}

// Returns the part of the ID that `entry` stores, without its continuation.
inline IdForm form_of(const commit::CellImage& image, uint32_t entry) {
  const uint64_t answer = image.value[word_of(entry, kIdAnswer)];
  IdForm form{};
  form.words[0] = image.value[word_of(entry, kIdLow)];
  form.words[1] = image.value[word_of(entry, kIdHigh)];
  form.kind = (answer >> 9) & 7;
  form.bytes = (answer >> 3) & 63;
  form.is_undated = answer & kUndated;
  return form;
}
inline IdForm whole_form_of(const commit::CellImage& image, uint32_t entry, uint32_t entries) {
  IdForm form = form_of(image, entry);
  const uint64_t rest_1 = image.value[word_of(entry, kIdAnswer)] & kContinuationMask;
  if (rest_1 == 0 || rest_1 > entries) return form;
  const auto rest = static_cast<uint32_t>(rest_1) - 1;
  form.words[2] = image.value[word_of(rest, kIdLow)];
  form.words[3] = image.value[word_of(rest, kIdHigh)];
  form.words[4] = image.value[word_of(rest, kIdContent)];
  return form;
}

// Calls visit(entry) for each entry of a bucket that begins an id.
template <class Visit>
void visit_ids(const commit::CellImage& bucket, const commit::IdBucket& shape, Visit visit) {
  for (uint32_t i = 0; i < shape.entries; ++i)
    if (const uint64_t print = shape.print_at(bucket.value[kSummary], i);
        print != 0 && print != shape.print_mask())
      visit(i);
}

// Returns the date that governs an entry's eviction, or -1. A UUIDv7 without hyphens has one, as a
// retry may add them. Random digits can encode any date, so `latest_ms` limits it.
inline int64_t date_of(IdForm form, int64_t latest_ms) {
  const bool is_undated = std::exchange(form.is_undated, false);
  const int64_t date = form.own_time_ms();
  return is_undated && date > latest_ms ? -1 : date;
}

}  // namespace casbook::book
