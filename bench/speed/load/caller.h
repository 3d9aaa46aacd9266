// Sends a workload to a target with one batch in flight, retries failures, and checks every answer.
#pragma once

#include <atomic>

#include "speed/load/target.h"
#include "speed/load/workload.h"
#include "workload/histogram.h"

namespace casbook::load {

// A run ends at whichever of its two limits comes first.
struct Pace {
  double seconds = 3600;
  uint64_t count = UINT64_MAX;
  uint64_t batch_max = 8189;  // the most transfers that TigerBeetle takes in one request
  // Requests a second, or 0 for full load. With a rate, a batch has all requests that are due, and
  // the run lasts until every request that was due within `seconds` has its answer.
  double rate = 0;
  // If this is not 0, one attempt at a batch of plain payments is due in each such period. It has
  // the failed requests of the last one, and new ones. Some requests never get an answer.
  uint32_t patience_ms = 0;
  bool expects_failovers = false;  // A host then resends requests, and may report them as replayed.
  const std::atomic<int64_t>* end_ns = nullptr;  // No request is due after it. It can be lowered.
};

struct Tally {
  workload::Histogram latencies{};  // from the time at which a request was due, including retries
  int64_t merchant_cents = 0;       // what the first merchant must have gained
  ErrorCounts errors{};

  void add(const Tally& other);
};

bool is_right_answer(const Request& request, const Answer& answer);

// Its functions throw after a wrong answer, and if a request keeps failing for a minute.
class Caller {
 public:
  Caller(const WorkloadOptions& options, uint32_t number, std::unique_ptr<Target> target);

  Tally run(const Pace& pace);
  // Returns the balance of the first merchant.
  int64_t read_merchant_cents();

 private:
  Tally run_impatiently(const Pace& pace);
  void complete_batch(Tally& tally);
  bool try_batch(Tally& tally);

  const uint32_t number_;
  Workload workload_;
  std::unique_ptr<Target> target_;
  std::vector<Request> batch_;
  std::vector<Answer> answers_;
};

}  // namespace casbook::load
