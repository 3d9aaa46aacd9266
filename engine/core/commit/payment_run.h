// The owner's fast path for an uncontended payment. It runs each step of Executor::advance() once,
// on cells that are known in advance. It is inline because it is most of a payment's cost.
//
// If anything unexpected happens, it stops, and the owner runs the payment from its record as a
// helper would. That run finds the locks already taken, or finds that a helper has finished.
//
// The fast path never reads the status. A helper may have decided the payment and released a cell
// to its old version (a cell that is only checked, or any cell if the term has ended). The owner
// may then lock it again, and the release below or run() removes that lock. The owner cannot claim
// a log slot for a payment that a helper has decided:
// - After a conflict, a cell has permanently left its version, so one of the locks fails.
// - After a refusal, the lease permanently has another token, which the owner also sees.
// - After a seal, the mark that ends the term is at `from` or above: either the owner's claim below
//   `from` is of this term or an earlier one, or `from` was the tail and the gate was read after
//   it. Slots fill contiguously, so the owner meets the mark first.
// - A helper's claim is at `from` or above, where the owner meets it, because all slots below
//   `from` were filled before the record was published.
#pragma once

#include "commit/executor.h"

namespace casbook::commit {

// Writes a word of a cell that the payment has locked. If the CAS fails, a helper has written it.
[[gnu::always_inline]] inline void write_word(Word& word, uint64_t value, uint64_t position) {
  // [word] Acquire: version before value.
  const uint64_t version = word.hi.load_acquire();
  if (version < position) [[likely]]
    word.cas16_acq_rel({word.lo.load_relaxed(), version}, {value, position});
}

[[gnu::always_inline]] inline void note_position(PaymentRecord& record, uint64_t reference,
                                                 uint64_t position) {
  const uint64_t undecided = make_payment_status(reference, State::undecided);
  // [decide] As in Executor::advance(); it fails where a helper has noted the same.
  record.status.cas16_acq_rel({undecided, 0}, {undecided + 1, position});
  static_assert(make_status(7, State::undecided) + 1 == make_status(7, State::committed));
}

// Returns the LSN that the owner or a helper has claimed, or 0 if the slow path is needed.
[[gnu::always_inline]] inline uint64_t Executor::claim_payment(uint64_t reference, uint64_t from) {
  constexpr uint64_t kSlotsMax = 64;  // beyond this distance, reading the tail is faster
  const uint64_t ring = store_.ring_slots();
  for (uint64_t p = from; p - from < kSlotsMax;) {
    LogSlot& slot = store_.slot(p);
    // Fetch the cache line for writing at once, in case another payer has taken it.
    base::prefetch_for_write(&slot);
    const uint64_t lsn = slot.lo.load_acquire();  // [claim]
    const uint64_t content = slot.hi.load_relaxed();
    if (lsn == p - ring) [[likely]] {
      // [claim] LINEARIZATION POINT of a payment, as in claim().
      if (slot.cas16_acq_rel({lsn, content}, {p, reference})) [[likely]]
        return p;
      continue;
    }
    if (lsn == p && content == reference) return p;
    if (lsn != p) return 0;  // lapped
    if (!is_reference(content) && !base::mutated(base::Mutant::payment_passes_marks)) return 0;
    ++p;
  }
  return 0;
}

// Locks in address order. It uses an index because a branch would be mispredicted half the time.
[[gnu::always_inline]] inline bool lock_two_accounts(const PaymentRun& payment,
                                                     uint64_t reference) {
  const auto& account = payment.account;
  const auto& version = payment.words.version;
  const size_t lower = account[0] > account[1];
  // [lock] The record is already published, so any session that sees the lock can help.
  if (!account[lower]->state.cas_acq_rel(version[lower], reference)) return false;
  base::fault_point(base::FaultPoint::commit_after_first_lock);
  return account[lower ^ 1]->state.cas_acq_rel(version[lower ^ 1], reference);  // [lock]
}

[[gnu::always_inline]] inline bool lock_accounts(const Store& store, const AccountMoves& moves,
                                                 uint64_t reference) {
  for (const AccountMoves::Move& move : moves) {
    Cell& account = store.cell(store.paid_cells().account(move.account));
    if (!account.state.cas_acq_rel(move.version, reference)) return false;  // [lock]
    if (&move == moves.begin()) base::fault_point(base::FaultPoint::commit_after_first_lock);
  }
  return true;
}

[[gnu::always_inline]] inline void release_account(Cell& account, uint64_t after,
                                                   uint64_t reference, uint64_t position) {
  write_word(account.word(kPaidAvailable), after, position);
  base::fault_point(base::FaultPoint::commit_after_first_word);
  // [release] A reader that sees the cell unlocked also sees the word written above.
  account.state.cas_acq_rel(reference, position);
  base::fault_point(base::FaultPoint::commit_after_first_release);
}

[[gnu::always_inline]] inline void write_id_entry(
    Word* entry, const std::array<uint64_t, kPaidEntryWords>& values, uint64_t position) {
#pragma GCC unroll 4
  for (uint32_t i = 0; i < kPaidEntryWords; ++i) write_word(entry[i], values[i], position);
}

[[gnu::always_inline]] inline uint64_t Executor::run_payment(const PaymentRun& payment,
                                                             const PaymentExtension* extension,
                                                             PaymentRecord& record,
                                                             uint64_t reference, uint64_t from) {
  using base::FaultPoint;
  const PaymentWords& words = payment.words;
  Cell& bucket = *payment.bucket;
  AccountMoves moves;
  if (extension) moves.take(words, *extension);
  if (!(extension ? lock_accounts(store_, moves, reference)
                  : lock_two_accounts(payment, reference)))
    return 0;
  if (!bucket.state.cas_acq_rel(words.bucket_version, reference)) return 0;  // [lock]
  uint64_t lease_version = 0;
  if (payment.lease) {
    lease_version = payment.lease->state.load_acquire();  // [lock]
    if (is_reference(lease_version) ||
        !payment.lease->state.cas_acq_rel(lease_version, reference) ||  // [lock]
        (payment.lease->word(kPaidHolder).hi.load_relaxed() != words.token &&
         !base::mutated(base::Mutant::payment_lease_unjudged)))
      return 0;
  }
  Cell* const slots = extension && extension->shape.is_placed
                          ? &store_.cell(store_.paid_cells().slot_head)
                          : nullptr;
  if (slots && !slots->state.cas_acq_rel(extension->slots_version, reference)) return 0;  // [lock]
  base::fault_point(FaultPoint::commit_after_locks);
  const uint64_t lsn = claim_payment(reference, from);
  if (lsn == 0) return 0;
  base::fault_point(FaultPoint::commit_after_claim);
  const uint64_t position = Position::of(term_of(words), lsn).value;
  if (!base::mutated(base::Mutant::payment_noted_late)) note_position(record, reference, position);
  pass_own_claim(lsn);
  base::fault_point(FaultPoint::commit_after_decide);

  // [release] This comes first, because every payment of a sharded book needs the cell.
  if (slots) slots->state.cas_acq_rel(reference, extension->slots_version);
  if (extension) {
    for (const AccountMoves::Move& move : moves)
      release_account(store_.cell(store_.paid_cells().account(move.account)), move.after, reference,
                      position);
  } else {
    release_account(*payment.account[0], payment.after[0], reference, position);
    release_account(*payment.account[1], payment.after[1], reference, position);
  }
  if (words.gone[0] != words.gone[1]) [[unlikely]]
    write_word(bucket.word(kPaidGone), words.gone[1], position);
  write_word(bucket.word(kPaidPrints), payment.prints, position);
  write_id_entry(payment.entry, {words.id[0], words.id[1], words.answer, payment.content},
                 position);
  bucket.state.cas_acq_rel(reference, position);                                  // [release]
  if (payment.lease) payment.lease->state.cas_acq_rel(reference, lease_version);  // [release]
  if (base::mutated(base::Mutant::payment_noted_late)) note_position(record, reference, position);
  if (lsn >= tail_seen_ + base::tuning.tail_lag_max) [[unlikely]]
    help_tail_after_payment(lsn);
  return position;
}

}  // namespace casbook::commit
