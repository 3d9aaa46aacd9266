// Generates the requests of one caller. The same options and the same order of answers give the
// same requests, apart from the time in a UUIDv7.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "speed/load/request.h"

namespace casbook::load {

constexpr uint32_t kCallersMax = 256;

enum class Flow : uint8_t {
  plain,     // payments between two random accounts
  purchase,  // payments from a customer to a merchant
  fee,       // purchases with a fee
  card,      // holds, captures and refunds, with refusals and repeats
  steps,     // `open_hold_count` holds, then their captures, and then their refunds
  lookup,
  statement
};

struct WorkloadOptions {
  Flow flow = Flow::plain;
  bool has_random_ids = false;  // Otherwise they are UUIDv7s with a counter.
  uint32_t series = 1;          // Workloads of different series share no ID.
  uint32_t caller_count = 1;    // in the series
  uint32_t account_count = 10'000;
  uint64_t open_hold_count = 50'000;
  uint64_t refund_age = 200'000;  // about so many captures lie between a capture and its refund
  // Lookups choose among the first so many payments of series 0, which had one caller.
  uint32_t old_payment_count = 1;
};

class Workload {
 public:
  Workload(const WorkloadOptions& options, uint32_t caller);

  // Replaces the batch. A request depends only on requests that have their answers.
  void fill(std::vector<Request>& batch, size_t count);
  // Lets later requests capture, refund or repeat this one. Call it once for each request.
  void note_answered(const Request& request);

 private:
  uint32_t draw_below(uint32_t end);
  Uuid make_id(uint64_t number) const;
  Request make_request();
  Request make_payment(uint64_t number) const;
  Request make_read();
  Request make_purchase(Kind kind);
  Request follow_oldest(std::deque<Request>& originals, Kind kind);
  Request make_card_request();
  Request make_step();

  const WorkloadOptions options_;
  uint64_t last_number_;  // 13 bits of series, 8 of caller, and 40 that count the IDs
  uint64_t draw_count_;
  uint64_t now_ms_ = 0;  // It stays 0 in series 0, so that a lookup can make the same IDs.
  // The next two include the requests that still wait for their answers.
  uint64_t open_hold_count_ = 0;
  uint64_t due_refund_count_ = 0;
  std::deque<Request> to_capture_;
  std::deque<Request> to_refund_;
  std::deque<Request> to_repeat_;
};

}  // namespace casbook::load
