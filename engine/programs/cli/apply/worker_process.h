// The worker process of `apply`, which is forked, watched, and replaced when it is killed.
#pragma once

#include "files/sending/apply_worker.h"

namespace casbook::cli {

struct WorkerReport {
  files::SendingProgress progress{};
  uint64_t killed = 0;
  Code failure{};            // of the environment, which ended the worker
  bool is_given_up = false;  // It died again and again without an answer.
  bool has_lost_leader = false;
  std::chrono::duration<double> duration{};
};

// After SIGINT the worker ends with its present row. It is killed if it does not, or at a second
// SIGINT. It also dies with this process.
WorkerReport run_worker_process(const files::ApplySetting& setting);

}  // namespace casbook::cli
