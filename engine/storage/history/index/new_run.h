// Collects and sorts the entries of a new index run in memory.
#pragma once

#include "history/index/run_writer.h"
#include "journal/record_body.h"

namespace casbook::past {

class NewRun {
 public:
  static constexpr uint32_t kOffsetBits = 20;
  static_assert(kIndexKeyBits + kOffsetBits <= 64);

  // The run begins with `records`, and may end early. Precondition: their offsets fit.
  NewRun(const book::Tables& tables, Range records, uint64_t chunk_records);

  // Precondition of both: the record is the next one, and names the cells of those tables.
  void add(const log::Record& record);
  void add(const journal::BodyRecord& source, std::span<const uint64_t> words);

  // Lists of payments have many keys, so the number of records does not bound the memory.
  bool is_full() const { return packed_.size() >= kEntriesMax; }
  const RunHeader& header() const { return header_; }
  Result<void> write(RunWriter& writer);

 private:
  static constexpr size_t kEntriesMax = 4'000'000;

  void end_record(size_t first_key, uint64_t lsn, int64_t time_ms);
  void sort();

  const book::Tables& tables_;
  const uint64_t chunk_records_;
  const std::unique_ptr<log::Record> unpacked_ = std::make_unique<log::Record>();
  RunHeader header_;
  std::vector<uint64_t> packed_;  // key << kOffsetBits | offset of the record
  std::vector<Dates> chunks_;
};

}  // namespace casbook::past
