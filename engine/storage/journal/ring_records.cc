#include "journal/ring_records.h"

#include "base/assert.h"
#include "base/error.h"
#include "log/log_reader.h"

namespace casbook::journal {

namespace {

// Bounds the time for which the first record waits for the last, and the size of an expanded body.
constexpr uint32_t kRecordsPerBodyMax = 4096;

}  // namespace

Result<bool> take_records(const commit::Store& store, uint64_t from_lsn, BodyWriter& body,
                          size_t bytes_max, const char* destination) {
  CASBOOK_ASSERT(body.count() == 0);
  commit::PaymentImage payment;
  log::EncodedRecord record;
  for (uint64_t lsn = from_lsn; body.count() < kRecordsPerBodyMax; ++lsn) {
    log::prefetch_next_records(store, lsn);
    if (log::fetch_payment_words(store, lsn, payment)) {
      if (!body.add(payment, lsn, bytes_max)) return true;
      continue;
    }
    std::span<const std::byte> item;
    switch (log::fetch_encoded(store, lsn, record, &item)) {
      case log::Fetch::end:
        return false;
      case log::Fetch::overrun:
        return base::error_of(
            Code::overrun, "the record at lsn " + std::to_string(lsn) +
                               " was overwritten in the record ring before it was " + destination);
      case log::Fetch::damaged:
        return base::error_of(Code::damaged, "the record at lsn " + std::to_string(lsn) +
                                                 " is invalid in the record ring");
      case log::Fetch::got:
        break;
    }
    const bool is_added = item.empty() ? body.add(record.span(), bytes_max)
                                       : body.add_item(item, record.position(), bytes_max);
    if (!is_added) return true;
  }
  return true;
}

}  // namespace casbook::journal
