#include "commit/read.h"

#include <algorithm>

#include <casbook/types.h>

#include "base/assert.h"

namespace casbook::commit {

namespace {

void load_words(const Store& store, Unit unit, uint32_t words, CellImage& image) {
  Cell& cell = store.cell(unit);
  image.count = words;
#pragma GCC unroll 4
  for (uint32_t i = 0; i < words; ++i) {
    image.value[i] = cell.word(i).lo.load_relaxed();
    image.word_version[i] = cell.word(i).hi.load_relaxed();
  }
}

// What the log and the descriptor say of a lock seen in a cell.
enum class Verdict { words_are_right, take_body, look_again };

// `state` is the lock; the words were loaded before. `from` is a tail loaded before the words.
Verdict judge_lock(const Store& store, uint64_t reference, uint64_t from, uint64_t& position) {
  const Instance instance = store.find_instance(reference);
  if (!instance.status) return Verdict::words_are_right;
  // [decide] Acquire, detail between two looks.
  const uint64_t status = instance.status->lo.load_acquire();
  const uint64_t detail = instance.status->hi.load_relaxed();
  const uint64_t epoch = store.term_of_instance(reference);
  base::acquire_fence();                                        // [recycle]
  if (!instance.owns(status)) return Verdict::words_are_right;  // a leftover
  if (instance.status->lo.load_relaxed() != status) return Verdict::look_again;
  switch (status_state(status)) {
    case State::aborted:
      return Verdict::words_are_right;
    case State::committed:
      position = detail;
      return Verdict::take_body;
    case State::initial:
      return Verdict::look_again;
    case State::undecided:
      break;
  }
  for (uint64_t p = from;; ++p) {
    LogSlot& slot = store.slot(p);
    // [claim] LSN, content, LSN.
    const uint64_t slot_lsn = slot.lo.load_acquire();
    const uint64_t content = slot.hi.load_relaxed();
    base::acquire_fence();  // [claim]
    if (slot.lo.load_relaxed() != slot_lsn) return Verdict::look_again;
    if (slot_lsn == p && content == reference) {
      position = Position::of(epoch, p).value;
      return Verdict::take_body;
    }
    if (slot_lsn == p) continue;
    if (slot_lsn != p - store.ring_slots()) return Verdict::look_again;
    break;
  }
  // Still undecided after the words were read: nobody had begun to write them. [decide]
  return instance.status->lo.load_acquire() == status ? Verdict::words_are_right
                                                      : Verdict::look_again;
}

// The entries of an instance as they stand, an added value as the one that it comes to. To be
// validated.
uint32_t load_entries(const Store& store, uint64_t reference, EntryValue* entries) {
  if (is_payment(reference)) {
    // If its extension has been reused, the lock is a leftover and the cell's words are right.
    PaymentImage payment;
    const bool is_whole = load_payment(store, reference, payment) == Loaded::whole;
    return is_whole ? entries_of(store.paid_cells(), payment, entries) : 0;
  }
  Descriptor& descriptor = *store.find_descriptor(reference);
  const BodyPlace body = store.body_of(descriptor, descriptor.head.load_relaxed());
  const uint32_t count = body.count;
  for (uint32_t i = 0; i < count; ++i) {
    const Entry& entry = body.entries[i];
    entries[i] = {entry.where.load_relaxed(), entry.a.load_relaxed(), entry.b.load_relaxed(), 0};
    if (entries[i].mode() == Mode::add)
      entries[i].b = body.agreed[i].lo.load_relaxed() + entries[i].a;
  }
  return count;
}

// Puts what the committed instance writes into the image. False: it was recycled meanwhile.
bool overlay_body(const Store& store, uint64_t reference, Unit unit, uint64_t position,
                  CellImage& image) {
  EntryValue entries[kWideEntriesMax];
  const uint32_t count = load_entries(store, reference, entries);
  bool writes = false;
  for (const EntryValue& entry : std::span(entries, count)) {
    if (entry.unit() != unit) continue;
    if (entry.mode() != Mode::set && entry.mode() != Mode::add) continue;
    writes = true;
    if (entry.word() >= image.count) continue;
    image.value[entry.word()] = entry.b;
    image.word_version[entry.word()] = position;
  }
  const Instance instance = store.find_instance(reference);
  base::acquire_fence();  // [recycle] the body before the second look
  if (!instance.owns(instance.status->lo.load_relaxed())) return false;
  if (writes) image.version = position;
  return true;
}

}  // namespace

void read_cell(const Store& store, Executor& executor, Unit unit, uint32_t words,
               CellImage& image) {
  Cell& cell = store.cell(unit);
  for (uint32_t spins = 0;;) {
    // [release] Acquire: the words that the last writer left.
    const uint64_t state = cell.state.load_acquire();
    if (is_reference(state)) {
      if (++spins < base::tuning.spins_before_helping) {
        base::spin_pause();
      } else {
        spins = 0;
        executor.help(state, unit);
      }
      continue;
    }
    load_words(store, unit, words, image);
    // [lock] Fence: the words before the second look. A writer locks before it writes.
    base::acquire_fence();
    if (cell.state.load_relaxed() != state) continue;
    image.version = state;
    return;
  }
}

void overlay(const WriteSet& set, Unit unit, CellImage& image) {
  for (const EntryValue& entry : set.entries_of(unit)) {
    if (entry.mode() != Mode::set || entry.word() >= image.count) continue;
    image.value[entry.word()] = entry.b;
    image.word_version[entry.word()] = UINT64_MAX;
  }
}

void peek_cell(const Store& store, Unit unit, uint32_t words, CellImage& image) {
  Cell& cell = store.cell(unit);
  // Progress: another round means that the lock or its instance changed: a commit elsewhere. Where
  // nothing ever changes, nobody wrote that lock: the words are what there is.
  for (uint32_t round = 0;; ++round) {
    const uint64_t state = cell.state.load_acquire();  // [release]
    if (!is_reference(state)) {
      load_words(store, unit, words, image);
      base::acquire_fence();  // [lock] as in read_cell()
      if (cell.state.load_relaxed() != state) continue;
      image.version = state;
      return;
    }
    // The order matters: tail, words, status, log, status again, lock again. Words read after the
    // status could be half applied while the lock stays what it was.
    const uint64_t from = store.control().tail.load_acquire();  // [tail]
    const bool words_late = base::mutated(base::Mutant::peek_words_late);
    if (!words_late) load_words(store, unit, words, image);
    image.version = 0;
    const uint32_t all = store.word_count(unit);
    for (uint32_t i = 0; i < all; ++i)
      image.version = std::max(image.version, cell.word(i).hi.load_relaxed());
    base::acquire_fence();  // [word]
    uint64_t position = 0;
    const Verdict verdict = judge_lock(store, state, from, position);
    if (verdict == Verdict::look_again && round > kIdleRoundsMax) return;
    if (verdict == Verdict::look_again) continue;
    if (words_late) load_words(store, unit, words, image);
    if (verdict == Verdict::take_body && !overlay_body(store, state, unit, position, image))
      continue;
    if (cell.state.load_acquire() == state) return;  // [release]
  }
}

WordImage peek_word(const Store& store, Unit unit, uint32_t word) {
  Cell& cell = store.cell(unit);
  const uint64_t state = cell.state.load_acquire();  // [release]
  if (!is_reference(state)) {
    const WordImage image{cell.word(word).lo.load_relaxed(), cell.word(word).hi.load_relaxed()};
    base::acquire_fence();  // [lock]
    if (cell.state.load_relaxed() == state) return image;
  }
  CellImage image;
  peek_cell(store, unit, word + 1, image);
  return {image.value[word], image.word_version[word]};
}

}  // namespace casbook::commit
