// The old payments that the requests of a pipeline name, read from the history together.
//
// It only saves searches. A request still looks its ID up in the book, and then takes the payment
// at that position from here. Where there is none, the request searches as it would alone.
#pragma once

#include <map>

#include "api/core.h"
#include "gateway/protocol/request_reader.h"
#include "log/record.h"

namespace casbook::gateway {

class FetchedPayments {
 public:
  static constexpr size_t kBytesOfPayment = sizeof(PaymentInfo) + 64;

  // Blocks, and skips what it cannot read by then. `file_number` is the gateway's name for `core`.
  FetchedPayments(const std::shared_ptr<api::Core>& core, uint64_t file_number,
                  std::span<const PaymentId> ids, int64_t until_ns);

  // Returns null unless that use of the ID was fetched. It lacks its record if the read has failed.
  const PaymentInfo* find(uint64_t file_number, const PaymentInfo& known) const;
  size_t memory_bytes() const { return by_lsn_.size() * kBytesOfPayment; }

 private:
  void complete_from(const api::Core& core, const log::Record& record);

  const uint64_t file_number_;
  std::multimap<uint64_t, PaymentInfo> by_lsn_;
};

// Returns the ID that a request refunds or looks up, or nothing. A wrong guess only costs time.
std::string_view guess_sought_id(Words words);
// Returns the first IDs that the complete requests in `input` refund or look up.
std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max);

}  // namespace casbook::gateway
