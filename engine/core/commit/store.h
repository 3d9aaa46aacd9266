// The commit layer's view of a mapped arena: typed pointers, bounds, and nothing else.
// What is read from the arena is input: indices go through the checked accessors.
#pragma once

#include <algorithm>

#include "arena/arena.h"
#include "arena/attachment.h"
#include "arena/event.h"
#include "base/clock.h"
#include "commit/id_bucket.h"
#include "commit/log_slot.h"
#include "commit/payment_record.h"

namespace casbook::commit {

// Where an instance is decided, and how its status words are told from those of others.
struct Instance {
  base::AtomicPair* status = nullptr;  // null: the reference names nothing that there is
  uint64_t identity = 0, mask = 0;

  bool owns(uint64_t status_word) const { return (status_word >> 2 & mask) == identity; }
};

// The tables whose cells payment records name by their number.
struct PaidCells {
  Unit first_account = 0, first_bucket = 0, first_lease = 0;
  uint64_t accounts = 0, buckets = 0, leases = 0;
  IdBucket id_bucket{};
  uint64_t bucket_units = 0;
  Unit slot_head = 0;

  Unit account(uint64_t index) const { return first_account + index; }
  Unit bucket(uint64_t index) const { return first_bucket + bucket_units * index; }
  Unit lease(uint64_t index) const { return first_lease + 8 * index; }
};

class Store {
 public:
  explicit Store(const arena::Mapping& mapping);

  arena::ControlLines& control() const { return *control_; }
  LogSlot& slot(uint64_t lsn) const { return slots_[lsn & ring_mask_]; }
  IndexSlot& index(uint64_t lsn) const { return index_[lsn & ring_mask_]; }
  uint64_t ring_slots() const { return ring_mask_ + 1; }
  uint32_t sessions() const { return sessions_; }
  arena::SessionSlot& session(uint32_t index) const { return session_slots_[index]; }
  arena::EventLine& own_event(arena::OwnEvent event) const { return events_[event]; }
  Descriptor& descriptor(uint32_t session, uint32_t index) const {
    return descriptors_[session * kDescriptorsPerSession + index];
  }
  // Null when the reference names a session that does not exist.
  Descriptor* find_descriptor(uint64_t reference) const {
    const uint64_t slot = reference_slot(reference);
    return slot < uint64_t{sessions_} * kDescriptorsPerSession ? descriptors_ + slot : nullptr;
  }
  // Returns where the body of a descriptor with this head stands: in bounds, whatever the head.
  BodyPlace body_of(Descriptor& descriptor, uint64_t head) const {
    if (head & kWideHead) [[unlikely]] {
      WideBody& wide = wide_bodies_[(&descriptor - descriptors_) / kDescriptorsPerSession];
      const uint32_t count = std::min(head_entries(head), kWideEntriesMax);
      return {wide.entries, wide.agreed, wide.note, count,
              std::min({head_notes(head), kWideNoteWordsMax, kWideWordsMax - 4 * count})};
    }
    return {descriptor.entries, descriptor.agreed, descriptor.note,
            std::min(head_entries(head), kEntriesMax), std::min(head_notes(head), kNoteWordsMax)};
  }
  // Null when the reference names no line at which a record stands.
  PaymentRecord* find_payment(uint64_t reference) const;
  // The block in which a payment's record stands.
  uint64_t payment_block(uint64_t reference) const {
    return (reference & payment_line_mask_) >> std::countr_zero(block_lines_);
  }
  // Returns how many record slots its block has before it.
  uint32_t count_slots_before(uint64_t reference) const {
    return static_cast<uint32_t>((reference & payment_line_mask_ & (block_lines_ - 1)) /
                                 kPaymentLines);
  }
  // Of the next use of a record, whose status says what it was used for last.
  uint64_t next_reference(const PaymentRecord& record) const {
    const auto line =
        static_cast<uint64_t>(reinterpret_cast<const std::byte*>(&record) - payments_) / kUnitBytes;
    const uint64_t last = record.status.lo.load_relaxed() >> 2 | payment_line_mask_;
    const uint64_t use =
        base::mutated(base::Mutant::payment_use_repeats) ? last - payment_line_mask_ : last + 1;
    return kReferenceBit | kPaymentBit | use | line;
  }
  // The record that a session wrote last, or was about to; null: none in the block that it has
  // open.
  PaymentRecord* last_payment(uint32_t session) const;
  const PaidCells& paid_cells() const { return paid_cells_; }
  // Words of a cell in that table.
  uint32_t words_in(arena::CellTable table) const {
    return table_words(mapping_.geometry(), static_cast<uint32_t>(table));
  }
  // The descriptor or payment record that a reference names.
  Instance find_instance(uint64_t reference) const;
  // In which term it commits. For a reference that find_instance() finds; to be validated.
  uint64_t term_of_instance(uint64_t reference) const;

  // For units computed by us; asserted in development builds.
  Cell& cell(Unit unit) const { return *reinterpret_cast<Cell*>(cells_ + unit * kUnitBytes); }
  // For units read from the arena.
  bool is_cell(Unit unit, uint32_t word) const;
  uint32_t word_count(Unit unit) const;
  uint64_t units() const { return units_; }

  const arena::Mapping& mapping() const { return mapping_; }

  arena::ReplicationLines& replication() const { return *replication_; }
  // A cluster keeps this book.
  bool is_replicated() const {
    return replication_->role.load_relaxed() != static_cast<uint64_t>(arena::ReplicaRole::none);
  }
  // This host may commit, as far as a cluster is asked: it has none, or leads it as of now. One load
  // where there is none. A courtesy that ends before another host leads; safety is the gate.
  bool is_leading() const {
    const uint64_t until = replication_->leading_until_ns.load_relaxed();
    return until == 0 || static_cast<uint64_t>(base::monotonic_ns()) <= until;
  }

  // Why nothing was committed: asked by whoever found the gate shut, or another host leading. It may
  // be otherwise by now: of an open gate the epoch before was the shut one.
  Code closed_code() const {
    const uint64_t gate = control_->gate.load_acquire();  // [gate]
    if (is_replicated() && gate & 1) return Code::not_leader;
    const uint64_t shut = (gate >> 1) - (gate & 1);
    // [quarantine] Acquire: raised before the SEAL that shut the gate.
    if (control_->quarantine.load_acquire() >= shut) return Code::quarantined;
    return is_replicated() ? Code::not_leader : Code::book_closed;
  }

  // Null when what the header says fits this layer and those above: the arena layer checks only that
  // regions and tables lie within the file.
  static const char* fault_of(const arena::Mapping& mapping);

  // Format of a fresh arena: log slots, gate, retention, and the word counts of all cells. The first
  // commit will be at `first`, in its term.
  static void format(arena::Mapping& mapping, bool gate_open, Position first = kFirstPosition);
  // The two halves of it, for who fills the cells before it knows where the log goes on.
  static void format_cells(arena::Mapping& mapping);
  static void format_log(arena::Mapping& mapping, bool gate_open, Position first);

 private:
  const arena::Mapping& mapping_;
  arena::ControlLines* control_;
  arena::ReplicationLines* replication_;
  LogSlot* slots_;
  IndexSlot* index_;
  uint64_t ring_mask_;
  uint32_t sessions_;
  arena::SessionSlot* session_slots_;
  arena::EventLine* events_;
  Descriptor* descriptors_;
  WideBody* wide_bodies_ = nullptr;
  std::byte* cells_;
  uint64_t units_;
  std::byte* payments_;
  uint64_t payment_lines_ = 0, block_lines_ = 0;
  uint64_t payment_line_mask_ = 0;
  PaidCells paid_cells_;
};

}  // namespace casbook::commit
