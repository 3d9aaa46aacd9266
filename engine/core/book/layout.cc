#include "book/layout.h"

#include "base/assert.h"

namespace casbook::book {

using arena::CellTable;

Tables::Tables(const commit::Store& store) : mapping_(&store.mapping()) {
  const arena::Mapping& mapping = store.mapping();
  book_ = mapping.first_cells(CellTable::book).first_unit;
  ledgers_ = mapping.first_cells(CellTable::ledgers).first_unit;
  directory_ = mapping.first_cells(CellTable::directory).first_unit;
  accounts_ = mapping.first_cells(CellTable::accounts).first_unit;
  profiles_ = mapping.first_cells(CellTable::profiles).first_unit;
  payments_ = mapping.first_cells(CellTable::payments).first_unit;
  payment_buckets_ = mapping.first_cells(CellTable::payments).count;
  holds_ = mapping.first_cells(CellTable::holds).first_unit;
  id_bucket_ = commit::kIdBuckets[mapping.geometry().id_buckets];
  bucket_units_ = commit::units_of(id_bucket_.words);
}

bool Tables::is_transit(uint32_t index) const {
  CASBOOK_ASSERT(index < account_count());
  std::byte* const cells = mapping_->region<std::byte>(arena::Region::cells);
  auto& cell = *reinterpret_cast<commit::Cell*>(cells + account(index) * commit::kUnitBytes);
  // Relaxed: the flag is set when the account is opened, and never changes.
  return (cell.word(kTraits).lo.load_relaxed() & kTransit) != 0;
}

}  // namespace casbook::book
