#include "log/log_writer.h"

#include "base/trace.h"
#include "log/follower.h"
#include "log/packed_copy.h"

namespace casbook::log {

using base::FaultPoint;
using base::Mutant;
using commit::CommitResult;
using commit::Outcome;

void count_payments(const commit::WriteSet& set, arena::SessionSlot& slot) {
  const Kind kind = set.kind();
  const bool is_list = kind == Kind::linked_payments || kind == Kind::linked_refusal;
  if (!is_list && kind != Kind::payment && kind != Kind::refusal) return;
  base::AtomicU64& counter =
      kind == Kind::payment || kind == Kind::linked_payments ? slot.payments : slot.denials;
  const uint64_t count = is_list && !set.notes().empty() ? set.notes()[0] : 1;
  counter.store_relaxed(counter.load_relaxed() + count);  // ours alone
}

CommitResult LogWriter::commit(const commit::WriteSet& set) {
  CommitResult result{.outcome = Outcome::backpressure};
  const auto pending = committer_.pending_record(set);
  // Both loops are bounded by the progress of the followers that they make room from.
  while (pending.is_pending && !copy_record(pending.descriptor, pending.lsn))
    if (!drop_laggards(store_)) return result;
  do {
    committer_.commit(set, result);
  } while (result.outcome == Outcome::backpressure && drop_laggards(store_));
  // No room now is no harm: the descriptor keeps the record, and its next use tries again.
  if (result.outcome == Outcome::committed && record(set, result))
    committer_.mark_recorded(result.descriptor);
  return result;
}

// In another block, or once what a longjmp or a signal handler left half way is finished.
commit::PaymentRecord* LogWriter::next_payment_slow(uint32_t bytes) {
  if (!committer_.admits()) return nullptr;
  if (is_payment_open_) executor().run_session(session());
  note_newest_payment();
  return reinterpret_cast<commit::PaymentRecord*>(payments_.reserve(bytes, 0).words);
}

// Something was in its way, or a lease says no.
uint64_t LogWriter::finish_payment(uint64_t reference) {
  const commit::Decision decision = executor().run_published(reference);
  if (decision.state == commit::State::committed) return decision.detail;
  is_payment_open_ = false;
  committer_.note_conflict();
  CASBOOK_TRACE(abort, session(), static_cast<uint32_t>(Outcome::conflict), 7u, 0u);
  return 0;
}

// Raises what the open block says of its newest LSN to that of the last payment in it. Records that
// were reserved and never written still have an LSN from before the block was taken.
void LogWriter::note_newest_payment() {
  if (base::mutated(Mutant::payments_newest_unnoted)) return;
  const commit::PaymentRecord* record = store_.last_payment(session());
  for (uint64_t left = payments_.used_bytes() / sizeof *record; left > 0; --left, --record) {
    if (commit::status_state(record->status.lo.load_relaxed()) != commit::State::committed)
      continue;
    const uint64_t lsn = Position{record->status.hi.load_relaxed()}.lsn();
    if (lsn >= payments_.newest()) return payments_.note_newest(lsn);
  }
}

bool LogWriter::record(const commit::WriteSet& set, const CommitResult& result) {
  const auto entries = set.entries();
  const uint64_t lsn = Position{result.position}.lsn();
  if (!set.has_agreed_entries())
    return publish_record(image_of(set, set.entry_words(), result.position), lsn);
  Change changes[kWideEntriesMax];
  for (uint32_t i = 0; i < entries.size(); ++i)
    changes[i] = resolve(entries[i],
                         commit::is_agreed(entries[i].mode()) ? agreed_value(result, i) : 0);
  return publish_record(image_of(set, words_of({changes, entries.size()}), result.position), lsn);
}

bool LogWriter::copy_record(uint32_t descriptor, uint64_t lsn) {
  Record record;
  read_descriptor(store_, store_.descriptor(committer_.session(), descriptor), lsn, record);
  return publish_record(image_of(record), lsn);
}

// The slot names a descriptor that has been used again, so readers take the copy.
bool LogWriter::put_earlier_record(const Record& record) {
  const uint64_t lsn = record.position.lsn();
  const bool is_mark = record.kind == Kind::open || record.kind == Kind::seal;
  store_.slot(lsn).hi.initialise(is_mark ? commit::make_mark(record.kind, record.position.term())
                                         : commit::kReferenceBit);
  return is_mark || publish_record(image_of(record), lsn);
}

// False: it is there already, or the ring has lapped this LSN, and then nobody is promised the
// record any more. Bounded: a CAS is lost to a late copier of an LSN some laps below, of which
// there are as many as sessions.
bool LogWriter::publish(uint64_t lsn, uint64_t where) {
  commit::IndexSlot& index = store_.index(lsn);
  for (;;) {
    const base::Pair seen{index.lo.load_relaxed(), index.hi.load_relaxed()};
    if (seen.lo >= lsn) return false;
    // [record] Release: the bytes are complete for whoever finds the record here.
    if (index.cas16_acq_rel(seen, {lsn, where})) return true;
  }
}

// Crash windows: R1 room reserved, nothing written: wasted. R2 bytes written, not published:
// wasted, and the slot's next owner copies again. R3 published: done.
bool LogWriter::publish_record(const RecordImage& image, uint64_t lsn) {
  PackedCopy packer;
  const std::span<const uint64_t> packed = packer.pack(image);
  using Pieces = std::array<std::span<const uint64_t>, 3>;
  const Pieces pieces =
      packed.empty() ? Pieces{image.head, image.changes, image.notes} : Pieces{packed};
  const auto bytes = static_cast<uint32_t>(packed.empty() ? image.words() * 8 : packed.size_bytes());
  const BlockSpace::Room room = blocks_.reserve(bytes, lsn);
  if (!room.words) return false;
  const bool is_early = base::mutated(Mutant::publish_before_bytes) && publish(lsn, room.where);
  base::AtomicU64* to = room.words;
#pragma GCC unroll 3
  for (const auto piece : pieces) {
    base::store_words_relaxed(to, piece.data(), static_cast<uint32_t>(piece.size()));
    to += piece.size();
  }
  // The next record mostly has a similar size. An address beyond the block does no harm.
  for (uint32_t ahead = commit::kUnitBytes; ahead <= bytes; ahead += commit::kUnitBytes)
    base::prefetch_for_write(reinterpret_cast<const std::byte*>(to) + ahead);
  base::fault_point(FaultPoint::record_before_publish);
  const bool is_published = is_early || publish(lsn, room.where);
  if (!is_published || base::mutated(Mutant::reserve_after_publish)) blocks_.give_back(bytes);
  base::fault_point(FaultPoint::record_after_publish);
  return true;
}

}  // namespace casbook::log
