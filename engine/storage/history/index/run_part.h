// The keys and dates of some consecutive records of a new index run. The parts of one run can be
// collected in parallel.
#pragma once

#include <memory>
#include <vector>

#include "history/index/keys.h"
#include "history/selection.h"

namespace casbook::history {

// In memory, an entry of a run is one word: key << kRunOffsetBits | offset of the record.
constexpr uint32_t kRunOffsetBits = 20;
static_assert(kIndexKeyBits + kRunOffsetBits <= 64);

class RunPart {
 public:
  // The part begins with `expected`, and may end early. Precondition: their offsets fit.
  RunPart(uint64_t first_lsn_of_run, Range expected);

  // Precondition of all three: the record is the next one, and names the cells of those tables.
  void add(const book::Tables& tables, const log::Record& record);
  void add(const book::Tables& tables, std::span<const uint64_t> record);
  void add(const commit::PaymentImage& payment, uint64_t lsn);

  Range records() const { return {expected_.first, expected_.first + times_ms_.size() - 1}; }
  bool is_complete() const { return records() == expected_; }

 private:
  friend class NewRun;

  void end_record(uint64_t lsn, int64_t time_ms);

  uint64_t first_lsn_of_run_;
  Range expected_;
  // The keys of accounts have few digits, so their entries are sorted apart.
  std::vector<uint64_t> account_entries_;
  std::vector<uint64_t> id_entries_;
  std::vector<int64_t> times_ms_;  // one for each record
  // These two belong to the record that is being added.
  std::vector<IndexKey> keys_;
  std::unique_ptr<log::Record> unpacked_;
};

}  // namespace casbook::history
