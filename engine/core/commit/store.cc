#include "commit/store.h"

#include <algorithm>
#include <bit>

#include "base/assert.h"
#include "commit/payment_entries.h"
#include "commit/region_room.h"

namespace casbook::commit {

using arena::CellTable;
using arena::Region;

Store::Store(const arena::Mapping& mapping)
    : mapping_(mapping),
      control_(&mapping.control()),
      replication_(&mapping.replication()),
      slots_(mapping.region<LogSlot>(Region::log_slots)),
      index_(mapping.region<IndexSlot>(Region::record_index)),
      ring_mask_(mapping.geometry().records - 1),
      sessions_(static_cast<uint32_t>(mapping.geometry().sessions)),
      session_slots_(mapping.region<arena::SessionSlot>(Region::sessions)),
      events_(mapping.region<arena::EventLine>(Region::events)),
      descriptors_(mapping.region<Descriptor>(Region::descriptors)),
      cells_(mapping.region<std::byte>(Region::cells)),
      units_(mapping.header().regions[static_cast<uint32_t>(Region::cells)].bytes / kUnitBytes) {
  CASBOOK_ASSERT((ring_mask_ & (ring_mask_ + 1)) == 0);
  const arena::Geometry& geometry = mapping.geometry();
  payments_ = mapping.region<std::byte>(Region::blocks) + geometry.blocks * geometry.block_bytes;
  block_lines_ = geometry.block_bytes / kUnitBytes;
  payment_lines_ = geometry.payment_blocks * block_lines_;
  payment_line_mask_ = (uint64_t{1} << std::bit_width(payment_lines_)) - 1;
  paid_cells_ = paid_cells_of(mapping.header());
  wide_bodies_ =
      reinterpret_cast<WideBody*>(descriptors_ + size_t{sessions_} * kDescriptorsPerSession);
}

PaymentRecord* Store::find_payment(uint64_t reference) const {
  const uint64_t line = reference & payment_line_mask_;
  // The first line of a block is its head.
  const uint64_t in_block = line < payment_lines_ ? line & (block_lines_ - 1) : 0;
  if (in_block % kPaymentLines != 1 || in_block + kPaymentLines > block_lines_) return nullptr;
  return reinterpret_cast<PaymentRecord*>(payments_ + line * kUnitBytes);
}

PaymentRecord* Store::last_payment(uint32_t session) const {
  const uint64_t open = session_slots_[session].open_payments.load_relaxed();
  const uint64_t block = (open >> 32) - 1, used = (open & 0xffffffff) / kUnitBytes;
  if (open == 0 || used <= kPaymentLines || used > block_lines_) return nullptr;
  return find_payment(block * block_lines_ + used - kPaymentLines);
}

Instance Store::find_instance(uint64_t reference) const {
  if (is_payment(reference)) {
    PaymentRecord* const record = find_payment(reference);
    return {record ? &record->status : nullptr, reference & kUseMask, kUseMask};
  }
  Descriptor* const descriptor = find_descriptor(reference);
  return {descriptor ? &descriptor->status : nullptr, reference_sequence(reference), kSequenceMask};
}

uint64_t Store::term_of_instance(uint64_t reference) const {
  if (is_payment(reference))
    return find_payment(reference)->body.head.load_relaxed() >> 32 & kTermMax;
  return find_descriptor(reference)->epoch.load_relaxed();
}

const char* Store::fault_of(const arena::Mapping& mapping) {
  const arena::Geometry& geometry = mapping.geometry();
  const auto holds = [&](Region region, uint64_t count, uint64_t bytes) {
    return mapping.header().regions[static_cast<uint32_t>(region)].bytes / bytes >= count;
  };
  if (geometry.records == 0 || (geometry.records & (geometry.records - 1)) != 0)
    return "the number of records is not a power of two";
  if (geometry.sessions == 0 || geometry.attachments == 0) return "the number of sessions is zero";
  if (geometry.id_buckets >= std::size(kIdBuckets) ||
      (geometry.is_converted() && geometry.id_buckets != kIdBucketShape))
    return "the table of payment IDs has an unknown layout";
  if (geometry.payment_blocks == 0) return "the number of payment records is zero";
  if (geometry.block_bytes != kBlockBytesDefault) return "the block size is not supported";
  if (!holds(Region::log_slots, geometry.records, sizeof(LogSlot)) ||
      !holds(Region::record_index, geometry.records, sizeof(IndexSlot)))
    return "the records do not fit in their regions";
  if (!holds(Region::descriptors, geometry.sessions, kDescriptorBytesPerSession))
    return "the descriptors of the sessions do not fit in their region";
  if (!holds(Region::sessions, count_session_bytes(geometry.sessions), 1))
    return "the waiters of the sessions do not fit in their region";
  constexpr uint64_t kBlocksMax = uint64_t{1} << 40;  // no sum of two runs over
  if (geometry.blocks > kBlocksMax ||
      !holds(Region::block_states, geometry.blocks + geometry.payment_blocks,
             sizeof(base::AtomicU64)) ||
      !holds(Region::blocks, geometry.blocks + geometry.payment_blocks, geometry.block_bytes))
    return "the blocks do not fit in their regions";
  constexpr uint64_t kCellsMin[arena::kCellTableCount] = {1, 1, 1, 1, 1, kIdChainMax, 1};
  const uint64_t units =
      mapping.header().regions[static_cast<uint32_t>(Region::cells)].bytes / kUnitBytes;
  uint64_t end = 0;
  for (uint32_t t = 0; t < arena::kCellTableCount; ++t) {
    const auto table = arena::extent_of(mapping.header(), static_cast<CellTable>(t));
    const uint64_t first_count = mapping.first_cells(static_cast<CellTable>(t)).count;
    const uint64_t step = units_of(table_words(geometry, t));
    if (first_count < kCellsMin[t]) return "a table of cells is too small";
    if (table.first_unit < end) return "tables of cells overlap";
    if (table.first_unit > units || table.count > (units - table.first_unit) / step)
      return "a table of cells is larger than its region";
    if (table.count != 0) end = table.first_unit + table.count * step;
  }
  if (mapping.first_cells(CellTable::accounts).count != mapping.first_cells(CellTable::profiles).count)
    return "the tables of accounts and of profiles differ in size";
  return nullptr;
}

uint32_t Store::word_count(Unit unit) const {
  return static_cast<uint32_t>(
      std::min<uint64_t>(cell(unit).word_count.load_relaxed(), kCellWordsMax));
}

bool Store::is_cell(Unit unit, uint32_t word) const {
  if (unit >= units_) return false;
  const uint32_t words = word_count(unit);
  return (word == kNoWord || word < words) && unit + units_of(words) <= units_;
}

void Store::format(arena::Mapping& mapping, bool gate_open, Position first) {
  format_log(mapping, gate_open, first);
  format_cells(mapping);
}

void Store::format_log(arena::Mapping& mapping, bool gate_open, Position first) {
  Store store(mapping);
  const uint64_t ring = store.ring_slots();
  for (uint64_t i = 0; i < ring; ++i)
    store.slots_[i].lo.initialise(fresh_slot_lsn(i, ring, first.lsn()));
  store.control_->tail.initialise(first.lsn());
  store.control_->gate.initialise(first.term() << 1 | (gate_open ? 1 : 0));
  store.control_->term_starts[first.term() % kTermStarts].initialise(first.value);
  store.control_->retention.lo.initialise(first.lsn());
  store.control_->retention.hi.initialise(UINT64_MAX);
}

void Store::format_cells(arena::Mapping& mapping) {
  Store store(mapping);
  for (uint32_t t = 0; t < arena::kCellTableCount; ++t) {
    const auto& extent = mapping.cells(static_cast<CellTable>(t));
    const uint32_t words = table_words(mapping.geometry(), t);
    const uint64_t step = units_of(words);
    for (uint64_t i = 0; i < extent.count; ++i)
      store.cell(extent.first_unit + i * step).word_count.initialise(words);
  }
}

}  // namespace casbook::commit
