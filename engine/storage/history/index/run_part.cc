#include "history/index/run_part.h"

#include "base/assert.h"

namespace casbook::history {

RunPart::RunPart(uint64_t first_lsn_of_run, Range expected)
    : first_lsn_of_run_(first_lsn_of_run), expected_(expected) {
  CASBOOK_ASSERT(expected.first >= first_lsn_of_run);
  CASBOOK_ASSERT(expected.is_empty() || (expected.last - first_lsn_of_run) >> kRunOffsetBits == 0);
  account_entries_.reserve(2 * expected.count());
  id_entries_.reserve(expected.count());
  times_ms_.reserve(expected.count());
}

void RunPart::add(const book::Tables& tables, const log::Record& record) {
  add_keys(tables, record, keys_);
  end_record(record.position.lsn(), record.time_ms);
}

void RunPart::add(const book::Tables& tables, std::span<const uint64_t> record) {
  if (try_add_keys(tables, record, keys_))
    return end_record(position_in(record).lsn(), date_in(record));
  if (!unpacked_) unpacked_ = std::make_unique<log::Record>();
  log::unpack(record, *unpacked_);
  add(tables, *unpacked_);
}

void RunPart::add(const commit::PaymentImage& payment, uint64_t lsn) {
  add_keys(payment, keys_);
  end_record(lsn, commit::date_of(payment.words));
}

void RunPart::end_record(uint64_t lsn, int64_t time_ms) {
  CASBOOK_ASSERT(lsn == records().last + 1 && lsn <= expected_.last);
  for (const IndexKey key : keys_) {
    std::vector<uint64_t>& entries = key & kPaymentKeyBit ? id_entries_ : account_entries_;
    entries.push_back(key << kRunOffsetBits | (lsn - first_lsn_of_run_));
  }
  keys_.clear();
  times_ms_.push_back(time_ms);
}

}  // namespace casbook::history
