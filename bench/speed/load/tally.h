// Checks and counts the answers of a run.
#pragma once

#include "speed/load/target.h"
#include "workload/histogram.h"

namespace casbook::load {

bool is_right_answer(const Request& request, const Answer& answer);

// Throws an error that lists the causes of the failed attempts.
[[noreturn]] void give_up(const ErrorCounts& errors);

struct Tally {
  workload::Histogram latencies{};  // from the time at which a request was due, including retries
  int64_t merchant_cents = 0;       // what the first merchant must have gained
  ErrorCounts errors{};

  // Throws if the answer is wrong. If the target retries by itself, the replay of a new request is
  // right, and counts as a retry.
  void count(const Request& request, Answer answer, int64_t answered_ns, bool target_retries);
  void add(const ErrorCounts& more);
  void add(const Tally& other);
};

}  // namespace casbook::load
