#include "log/log_reader.h"

#include <algorithm>

#include "log/block_space.h"
#include "log/durable.h"
#include "log/packed_copy.h"
#include "log/payment_words.h"

namespace casbook::log {

namespace {

enum class Try { got, moved, damaged };

bool is_above_floor(const commit::Store& store, uint64_t lsn) {
  if (base::mutated(base::Mutant::reader_skips_floor)) return true;
  // [floor] Acquire: who raised the floor did so before it overwrote a byte.
  return store.control().retention.lo.load_acquire() <= lsn;
}

bool try_open_copy(EncodedRecord& copy, std::span<const std::byte>* packed_item) {
  if (!is_packed_copy(copy.words[1])) return is_record(copy.span());
  const std::span<const std::byte> item = find_item(copy.span());
  if (item.empty()) return false;
  if (!packed_item) return unpack_record(item, copy.position(), copy);
  *packed_item = item;
  return true;
}

// From its block. `moved`: overwritten while it was copied.
Try fetch_copy(const commit::Store& store, uint64_t lsn, uint64_t where, EncodedRecord& record,
               std::span<const std::byte>* packed_item) {
  uint64_t words_max = 0;
  const base::AtomicU64* source = find_record_words(store, where, words_max);
  if (!source) return is_above_floor(store, lsn) ? Try::damaged : Try::moved;
  uint64_t* const words = record.words;
  words[0] = source[0].load_relaxed();
  words[1] = source[1].load_relaxed();
  const uint32_t count = count_copy_words(words[1]);
  const bool fits = count != 0 && count <= words_max;
  for (uint32_t i = 2; fits && i < count; ++i) words[i] = source[i].load_relaxed();
  // [floor] Fence: the bytes before the floor.
  base::acquire_fence();
  if (!is_above_floor(store, lsn)) return Try::moved;
  record.count = count;
  const bool is_sound = fits && record.position().lsn() == lsn && try_open_copy(record, packed_item);
  return is_sound ? Try::got : Try::damaged;
}

// From the descriptor that the log slot names. `moved`: recycled, so a copy exists by now.
Try fetch_descriptor(const commit::Store& store, uint64_t lsn, uint64_t reference,
                     EncodedRecord& encoded) {
  commit::Descriptor* const descriptor = store.find_descriptor(reference);
  if (!descriptor) return Try::damaged;
  const uint64_t sequence = commit::reference_sequence(reference);
  // [publish] Acquire: the body, and the agreed values that precede every claim.
  if (!commit::is_instance(descriptor->status.lo.load_acquire(), sequence)) return Try::moved;
  Record record;
  read_descriptor(store, *descriptor, lsn, record);
  // [recycle] Fence: the body before the second look.
  base::acquire_fence();
  if (!commit::is_instance(descriptor->status.lo.load_relaxed(), sequence)) return Try::moved;
  encode(image_of(record), encoded);
  return Try::got;
}

// From the payment record that the log slot names. `moved`: used again, so the floor has passed it.
Try copy_payment(const commit::Store& store, uint64_t reference, commit::PaymentImage& payment) {
  const commit::Instance instance = store.find_instance(reference);
  if (!instance.status) return Try::damaged;
  // [publish] Acquire: the body.
  if (!instance.owns(instance.status->lo.load_acquire())) return Try::moved;
  const commit::Loaded loaded = commit::load_payment(store, reference, payment);
  // [recycle] Fence: the body before the second look.
  base::acquire_fence();
  if (!instance.owns(instance.status->lo.load_relaxed()) ||
      loaded == commit::Loaded::extension_reused)
    return Try::moved;
  return loaded == commit::Loaded::whole ? Try::got : Try::damaged;
}

Try fetch_payment(const commit::Store& store, uint64_t lsn, uint64_t reference,
                  EncodedRecord& encoded) {
  commit::PaymentImage payment;
  if (const Try copied = copy_payment(store, reference, payment); copied != Try::got) return copied;
  return encode_payment(store, payment, lsn, encoded) ? Try::got : Try::damaged;
}

// Slot or index of the LSN hold a later one: the floor was raised before that.
Fetch lapped(const commit::Store& store, uint64_t lsn) {
  return is_above_floor(store, lsn) ? Fetch::damaged : Fetch::overrun;
}

void make_mark_record(uint64_t lsn, uint64_t mark, EncodedRecord& encoded) {
  Record record;
  record.position = Position::of(commit::mark_epoch(mark), lsn);
  record.kind = commit::mark_kind(mark);
  encode(image_of(record), encoded);
}

// Relaxed: a stale place fetches lines in vain.
void prefetch_copy(const commit::Store& store, uint64_t lsn) {
  constexpr uint64_t kUsualRecordWords = 48;  // of a hold or a capture
  constexpr uint64_t kLineWords = commit::kUnitBytes / sizeof(uint64_t);
  const commit::IndexSlot& index = store.index(lsn);
  if (index.lo.load_relaxed() != lsn) return;
  uint64_t words_max = 0;
  const base::AtomicU64* const words = find_record_words(store, index.hi.load_relaxed(), words_max);
  for (uint64_t i = 0; words && i < std::min(words_max, kUsualRecordWords); i += kLineWords)
    base::prefetch(words + i);
}

}  // namespace

Fetch fetch_encoded(const commit::Store& store, uint64_t lsn, EncodedRecord& record,
                    std::span<const std::byte>* packed_item) {
  bool was_recycled = false;
  // Progress: another round means that the record was copied or the floor passed it meanwhile.
  for (;;) {
    if (!is_above_floor(store, lsn)) return Fetch::overrun;
    commit::IndexSlot& index = store.index(lsn);
    // [record] Acquire, place between two looks at the LSN.
    const uint64_t indexed = index.lo.load_acquire();
    const uint64_t where = index.hi.load_relaxed();
    base::acquire_fence();  // [record]
    if (index.lo.load_relaxed() != indexed) continue;
    if (indexed > lsn && !base::mutated(base::Mutant::reader_skips_floor))
      return lapped(store, lsn);
    if (indexed == lsn) {
      const Try result = fetch_copy(store, lsn, where, record, packed_item);
      if (result == Try::moved) return Fetch::overrun;
      return result == Try::got ? Fetch::got : Fetch::damaged;
    }
    commit::LogSlot& slot = store.slot(lsn);
    // [claim] LSN, content, LSN.
    const uint64_t slot_lsn = slot.lo.load_acquire();
    const uint64_t content = slot.hi.load_relaxed();
    base::acquire_fence();  // [claim]
    if (slot.lo.load_relaxed() != slot_lsn) continue;
    if (slot_lsn == lsn - store.ring_slots()) return Fetch::end;
    // Signed: a slot that was never claimed holds a number below zero.
    if (slot_lsn != lsn)
      return static_cast<int64_t>(slot_lsn - lsn) < 0 ? Fetch::end : lapped(store, lsn);
    if (!commit::is_reference(content)) {
      make_mark_record(lsn, content, record);
      return Fetch::got;
    }
    const Try result = commit::is_payment(content) ? fetch_payment(store, lsn, content, record)
                                                   : fetch_descriptor(store, lsn, content, record);
    if (result == Try::got) return Fetch::got;
    // Recycled: so it is in the index, or the floor has passed it. Neither, at the second look:
    // lost.
    if (result == Try::damaged || was_recycled) return Fetch::damaged;
    was_recycled = true;
    base::acquire_fence();  // [recycle] who sees the descriptor recycled sees the index
  }
}

bool fetch_payment_words(const commit::Store& store, uint64_t lsn, commit::PaymentImage& payment) {
  if (!is_above_floor(store, lsn)) return false;
  commit::LogSlot& slot = store.slot(lsn);
  // [claim] LSN, content, LSN.
  if (slot.lo.load_acquire() != lsn) return false;
  const uint64_t content = slot.hi.load_relaxed();
  base::acquire_fence();  // [claim]
  if (slot.lo.load_relaxed() != lsn) return false;
  return commit::is_reference(content) && commit::is_payment(content) &&
         copy_payment(store, content, payment) == Try::got &&
         commit::take_checksum(payment.words) && commit::has_places(store.paid_cells(), payment);
}

std::optional<Kind> peek_kind(const commit::Store& store, uint64_t lsn) {
  commit::LogSlot& slot = store.slot(lsn);
  // [claim] LSN, content, LSN.
  const bool is_claimed = slot.lo.load_acquire() == lsn;
  const uint64_t content = slot.hi.load_relaxed();
  base::acquire_fence();  // [claim]
  if (!is_claimed || slot.lo.load_relaxed() != lsn) return std::nullopt;
  if (commit::is_reference(content) && commit::is_payment(content)) return Kind::payment;
  commit::IndexSlot& index = store.index(lsn);
  // [record] Acquire, place between two looks at the LSN.
  const bool is_indexed = index.lo.load_acquire() == lsn;
  const uint64_t where = index.hi.load_relaxed();
  base::acquire_fence();  // [record]
  if (!is_indexed || index.lo.load_relaxed() != lsn) return std::nullopt;
  uint64_t words_max = 0;
  const base::AtomicU64* const words = find_record_words(store, where, words_max);
  if (!words) return std::nullopt;
  const auto kind = static_cast<Kind>(words[1].load_relaxed() >> 32 & 0xff);
  // [floor] Fence: the bytes before the floor.
  base::acquire_fence();
  return is_above_floor(store, lsn) ? std::optional(kind) : std::nullopt;
}

void prefetch_next_records(const commit::Store& store, uint64_t lsn) {
  constexpr uint64_t kAhead = 12;
  // Relaxed: a stale reference fetches lines in vain.
  const commit::LogSlot& slot = store.slot(lsn + kAhead);
  const uint64_t reference = slot.hi.load_relaxed();
  if (slot.lo.load_relaxed() != lsn + kAhead) return;
  if (!commit::is_payment(reference)) return prefetch_copy(store, lsn + kAhead);
  const auto* const lines = reinterpret_cast<const std::byte*>(store.find_payment(reference));
  for (uint64_t i = 0; lines && i < commit::kPaymentLines; ++i)
    base::prefetch(lines + i * commit::kUnitBytes);
  // The slot before it has its extension, or the previous payment, which is in the cache by now.
  for (uint64_t i = 1; lines && i <= commit::kPaymentLines; ++i)
    base::prefetch(lines - i * commit::kUnitBytes);
}

Fetch fetch(const commit::Store& store, uint64_t lsn, Record& record) {
  EncodedRecord encoded;
  const Fetch result = fetch_encoded(store, lsn, encoded);
  if (result == Fetch::got) unpack(encoded.span(), record);
  return result;
}

uint64_t log_end(const commit::Store& store) {
  // Bounded by the commits of others while we look; another round: by a lap of them.
  uint64_t last = 0;
  for (uint32_t idle_rounds = 0;; ++idle_rounds) {
    // [tail] Acquire: everything below is claimed.
    uint64_t p = store.control().tail.load_acquire();
    if (p != last) idle_rounds = 0;
    last = p;
    uint64_t found = store.slot(p).lo.load_acquire();                 // [claim]
    for (; found == p; found = store.slot(p).lo.load_acquire()) ++p;  // [claim]
    if (found == p - store.ring_slots()) return p;
    if (idle_rounds > kIdleRoundsMax) return commit::kFirstLsn;  // the tail is damaged
  }
}

Result<Position> position_of(const commit::Store& store, uint64_t lsn) {
  EncodedRecord record;
  const Fetch result = fetch_encoded(store, lsn, record);
  if (result == Fetch::got) return record.position();
  if (result == Fetch::damaged) return Code::damaged;
  const Position durable = durable_position(store);
  if (durable.lsn() == lsn) return durable;
  return Code::overrun;
}

Position last_position(const commit::Store& store) {
  // Bounded by the commits of others: the last record may be overrun while we look. An end that
  // stands still and has no record is damaged.
  uint64_t last = 0;
  for (uint32_t idle_rounds = 0; idle_rounds < kIdleRoundsMax; ++idle_rounds) {
    const uint64_t end = log_end(store);
    if (end != last) idle_rounds = 0;
    last = end;
    if (end == commit::kFirstLsn) return {};
    const auto position = position_of(store, end - 1);
    if (position) return *position;
    if (position.error().code == Code::damaged) return {};
  }
  return {};
}

uint64_t log_floor(const commit::Store& store) {
  return store.control().retention.lo.load_acquire();  // [floor]
}

}  // namespace casbook::log
