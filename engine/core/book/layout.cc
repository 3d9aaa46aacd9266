#include "book/layout.h"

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

}  // namespace casbook::book
