// A payment ID's home is the first bucket of its chain, where nearly every ID finds room. These
// functions are inline, because they are on the short path.
#pragma once

#include <algorithm>
#include <bit>

#include "base/hash.h"
#include "book/ids/id_entry.h"
#include "book/ids/payment_ids.h"

namespace casbook::book {

constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;  // its fraction, in 64 bits

// Places consecutive numbers in consecutive buckets, so that a payer can prefetch them. Several in
// one bucket would fill the table so unevenly that IDs are refused. The golden ratio spreads such
// runs apart, from a secret starting point for each range of numbers.
inline void place_number(PaymentIds::Key& key, uint64_t buckets, uint64_t seed) {
  constexpr uint64_t kRunIds = 1024, kStretchIds = 4096 * kRunIds;
  const uint64_t low = key.form.words[0];
  const uint64_t stretch[2] = {low / kStretchIds, key.form.words[1]};
  const uint64_t secret = base::hash_bytes(stretch, sizeof stretch, seed);
  const uint64_t run = secret + low / kRunIds * kGoldenRatio;
  // Each run is rotated, or numbers whose step is a run's length would crowd into few buckets.
  const uint64_t home = base::reduce(run, buckets) + (low + (run * run >> 54)) % kRunIds;
  key.home = home < buckets ? home : home % buckets;
  key.hash = std::rotl((secret + low) * kGoldenRatio, 16);
}

// Fills the rest of a key whose form is known.
[[gnu::always_inline]] inline void place_id(PaymentIds::Key& key, uint64_t buckets, uint64_t seed) {
  const commit::IdBucket& shape = commit::kIdBucket;
  if (key.form.kind == kNumberKind) {
    place_number(key, buckets, seed);
  } else {
    // A digest has the same place with and without a tag.
    const bool is_digest = key.form.kind == kDigestKind;
    const uint64_t salt = seed + (uint64_t{key.form.kind} << 8 | (is_digest ? 0 : key.form.bytes));
    const uint64_t* const words = key.form.words.data();
    // The hash's high bits choose the home, the middle the chain, and the low the fingerprint.
    key.hash = is_digest            ? base::hash_bytes(words, kTaggedDigestBytes, salt)
               : key.form.is_long() ? base::hash_bytes(words, sizeof key.form.words, salt)
                                    : base::hash_bytes(words, kEntryIdBytes, salt);
    key.home = base::reduce(key.hash, buckets);
  }
  // The lowest fingerprint marks a free entry, and the highest marks a continuation.
  key.fingerprint = std::clamp<uint64_t>(key.hash & shape.print_mask(), 1, shape.print_mask() - 1);
}

// The entry that a new ID gets, with a consistent snapshot of its bucket.
struct HomeRoom {
  uint64_t version, prints, gone, gone_after;
  uint32_t entry;  // initially, where the search for a spilled entry begins
};

struct IdClocks {
  int64_t now_ms;
  uint64_t spilled;  // everything up to this position is on disk
};

// Compares the ID itself, because a fingerprint matches by chance in one of 70 full buckets. It
// leaves out the bytes that may be a tag.
[[gnu::noinline]] inline bool has_id_words(commit::Cell& bucket, uint32_t entries,
                                           const IdForm& id) {
  for (uint32_t i = 0; i < entries; ++i)
    if (bucket.word(word_of(i, kIdLow)).lo.load_relaxed() == id.words[0] &&
        static_cast<uint32_t>(bucket.word(word_of(i, kIdHigh)).lo.load_relaxed()) ==
            static_cast<uint32_t>(id.words[1]))
      return true;
  return false;
}

// Finds a spilled entry whose date is certain. Raises GONE to that date.
[[gnu::always_inline]] inline bool find_spilled_entry(commit::Cell& bucket, const IdClocks& clocks,
                                                      HomeRoom& room) {
  const commit::IdBucket& shape = commit::kIdBucket;
  const auto next = [&](uint32_t entry) { return entry + 1 < shape.entries ? entry + 1 : 0; };
  for (uint32_t left = shape.entries; left > 0; --left, room.entry = next(room.entry)) {
    const commit::Word* const words = &bucket.word(word_of(room.entry, 0));
    if (words[kIdAnswer].hi.load_relaxed() > clocks.spilled) continue;
    const uint64_t answer = words[kIdAnswer].lo.load_relaxed();
    if (answer & kUndated) continue;
    const auto kind = static_cast<uint8_t>(answer >> 9 & 7);
    if (kind == kNumberKind) return true;
    const IdForm form{.words = {words[kIdLow].lo.load_relaxed(), words[kIdHigh].lo.load_relaxed()},
                      .kind = kind};
    const int64_t date = form.own_time_ms();
    if (date >= 0) room.gone_after = std::max(room.gone_after, static_cast<uint64_t>(date));
    return true;
  }
  return false;
}

// Finds room for a new ID. Returns false if its home is locked, has overflowed, lacks a free or
// spilled entry, or may hold or have evicted the ID. Also returns false for an ID that is dated in
// the future.
[[gnu::always_inline]] inline bool find_room_at_home(commit::Cell& bucket,
                                                     const PaymentIds::Key& key,
                                                     const IdClocks& clocks, HomeRoom& room) {
  const commit::IdBucket& shape = commit::kIdBucket;
  room.version = bucket.state.load_acquire();  // [release]
  room.prints = bucket.word(kSummary).lo.load_relaxed();
  room.gone = room.gone_after = bucket.word(kGone).lo.load_relaxed();
  if (commit::is_reference(room.version) || bucket.word(kOver).lo.load_relaxed() != 0) [[unlikely]]
    return false;
  if (shape.has(room.prints, key.fingerprint)) [[unlikely]] {
    if (has_id_words(bucket, shape.entries, key.form)) return false;
  }
  const int64_t own = key.form.kind == kNumberKind ? -1 : key.form.own_time_ms();
  if (own >= 0 && (static_cast<uint64_t>(own) <= room.gone ||
                   own > clocks.now_ms + kFutureToleranceMs)) [[unlikely]]
    return false;
  if (shape.has(room.prints, 0))
    room.entry = shape.first_free(room.prints);
  else if (!find_spilled_entry(bucket, clocks, room))
    return false;
  base::acquire_fence();  // [lock]
  return bucket.state.load_relaxed() == room.version;
}

// Also returns false if the ID may be on disk, which is checked after the bucket was read.
[[gnu::always_inline]] inline bool find_room_for_new_id(commit::Cell& bucket,
                                                        const PaymentIds::Key& key,
                                                        const PaymentIds& ids, int64_t now_ms,
                                                        HomeRoom& room) {
  const SpillView& disk = ids.spill_view();
  return find_room_at_home(bucket, key, {now_ms, disk.spilled()}, room) &&
         disk.rules_out({key.hash, &key.form, static_cast<int64_t>(room.gone)});
}

}  // namespace casbook::book
