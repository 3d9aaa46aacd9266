// The old payments that a batch of requests names, fetched from the daemon with one question.
//
// It only saves searches. A request still looks its ID up in the book, and then takes the payment
// at that position from here. Where there is none, the request searches as it would alone.
#pragma once

#include <chrono>
#include <map>
#include <span>

#include "api/core.h"
#include "log/record.h"

namespace casbook::api {

// It is valid only for the file of the book in which it was made.
class FetchedPayments {
 public:
  static constexpr size_t kBytesOfPayment = sizeof(PaymentInfo) + 64;

  FetchedPayments() = default;
  // Blocks, and skips what it cannot read in time.
  FetchedPayments(const Core& core, std::span<const PaymentId> ids,
                  std::chrono::milliseconds timeout);

  // Returns null unless that use of the ID was sought. It lacks its record if the read has failed.
  const PaymentInfo* find(const PaymentInfo& known) const;
  // Returns whether it has the record of every payment that was sought.
  bool is_complete() const { return is_complete_; }
  size_t memory_bytes() const { return by_lsn_.size() * kBytesOfPayment; }

 private:
  void fetch_records(const Core& core, int64_t until_ns);
  void complete_from(const Core& core, const log::Record& record);

  std::multimap<uint64_t, PaymentInfo> by_lsn_;
  bool is_complete_ = false;
};

}  // namespace casbook::api
