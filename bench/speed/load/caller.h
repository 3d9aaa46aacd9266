// Sends a workload to a target in batches or with tags, retries failures, and checks every answer.
#pragma once

#include "speed/load/pace.h"
#include "speed/load/tally.h"
#include "speed/load/target.h"
#include "speed/load/workload.h"

namespace casbook::load {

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
