// The tail: a shared lower bound of the end of the log.
//
// I4  Every LSN below the tail is claimed and noted as decided, and an epoch change below it shows
//     in the gate. It moves by one CAS per some 16 commits and only grows.
#include <algorithm>

#include <casbook/types.h>

#include "commit/executor.h"

namespace casbook::commit {

using base::Mutant;

void Executor::refresh_hint() {
  // [tail] The tail first, then the epoch: an epoch that ended below the hint shows in it.
  hint_ = tail_seen_ = store_.control().tail.load_acquire();
  hint_epoch_ = store_.control().gate.load_acquire() >> 1;  // [gate]
}

void Executor::help_tail(uint64_t lsn) {
  if (lsn < tail_seen_ + base::tuning.tail_lag_max) return;
  // [tail] Everything below is decided.
  const uint64_t tail = store_.control().tail.load_acquire();
  if (tail + base::tuning.tail_lag_max / 2 <= lsn) walk_tail(tail, lsn);
  tail_seen_ = lsn;  // when to look again
}

// A payment's owner claims without the hint, so that stays behind at another session's claim. With
// a new one, a payer that is alone again walks no slots.
void Executor::help_tail_after_payment(uint64_t lsn) {
  help_tail(lsn);
  if (hint_ > lsn) return;
  refresh_hint();
  pass_own_claim(lsn);
}

// Moves the tail from `from` towards `to`, as far as the slots are filled and decided.
void Executor::walk_tail(uint64_t from, uint64_t to) {
  // Below the hint all is known to be decided, and epochs to show.
  const uint64_t unknown = std::max(from, std::min(to, hint_));
  uint64_t p = unknown;
  for (; p < to; ++p) {
    const std::optional<uint64_t> content = load_slot(p);
    if (!content) break;
    if (is_reference(*content)) continue;
    if (mark_kind(*content) == Kind::open) {
      note_term(mark_epoch(*content), p);
      raise_gate(mark_epoch(*content) << 1 | 1);
    } else if (!base::mutated(Mutant::tail_passes_seal) &&
               // [gate] A SEAL holds the tail until an OPEN: an executor must not get a hint past
               // the end of its epoch without learning of it.
               store_.control().gate.load_acquire() >> 1 <= mark_epoch(*content)) {
      break;
    }
  }
  note_decisions(unknown, p);
  base::fault_point(base::FaultPoint::tail_before_advance);
  // [tail] Release: everything noted above is visible to whoever takes the tail as a hint.
  if (p > from) store_.control().tail.cas_acq_rel(from, p);
}

// What a slot that is claimed for `lsn` holds.
[[gnu::always_inline]] inline std::optional<uint64_t> Executor::load_slot(uint64_t lsn) const {
  LogSlot& slot = store_.slot(lsn);
  // [claim] As in claim(): LSN, content, LSN.
  if (slot.lo.load_acquire() != lsn) return std::nullopt;
  const uint64_t content = slot.hi.load_relaxed();
  // [claim] Fence: content before the second look.
  base::acquire_fence();
  if (slot.lo.load_relaxed() != lsn) return std::nullopt;
  return content;
}

// Of all instances claimed in [from, to). A session begins a payment record when the one before it
// in its block is decided and noted: so the newest of a block vouches for the others, whose lines
// would have to come from the payer that wrote them.
void Executor::note_decisions(uint64_t from, uint64_t to) {
  constexpr uint32_t kBlocksKnown = 4;
  uint64_t known[kBlocksKnown] = {};
  uint32_t count = 0;
  for (uint64_t p = to; p-- > from;) {
    const uint64_t content = load_slot(p).value_or(0);  // lapped: long decided
    if (!is_reference(content)) continue;
    if (is_payment(content)) {
      const uint64_t block = store_.payment_block(content) + 1;
      if (std::find(known, known + kBlocksKnown, block) != known + kBlocksKnown) continue;
      known[count++ % kBlocksKnown] = block;
    }
    note_committed(content, p);
  }
}

// Notes the decision of an instance that is claimed at `lsn`.
void Executor::note_committed(uint64_t reference, uint64_t lsn) {
  if (base::mutated(Mutant::tail_passes_undecided)) return;
  const Instance instance = store_.find_instance(reference);
  if (!instance.status) return;
  // [decide] A recycled instance is decided; so is one whose state is no longer undecided.
  const uint64_t status = instance.status->lo.load_acquire();
  if (!instance.owns(status) || status_state(status) != State::undecided) return;
  const uint64_t epoch = store_.term_of_instance(reference);
  // [decide] Succeeds only if the instance is the same, and then so was the epoch read above.
  instance.status->cas16_acq_rel(
      {status, 0},
      {make_status(status_sequence(status), State::committed), Position::of(epoch, lsn).value});
}

}  // namespace casbook::commit
