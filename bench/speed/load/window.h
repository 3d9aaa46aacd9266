// Runs a workload as single requests with tags, of which a bounded number is open at a time.
#pragma once

#include <vector>

#include "speed/load/pace.h"
#include "speed/load/tally.h"
#include "speed/load/target.h"
#include "speed/load/workload.h"

namespace casbook::load {

// It serves for one run. With a rate, the wait for a free tag counts as latency.
class Window {
 public:
  // Precondition: the pace has a window.
  Window(Workload& workload, Target& target, const Pace& pace);

  // Throws after a wrong answer, and if a request keeps failing for a minute.
  Tally run();

 private:
  int64_t find_due_ns(uint64_t index) const;
  bool has_more() const;
  void submit_due();
  int64_t choose_wait_ns() const;
  void take_answers();

  Workload& workload_;
  Target& target_;
  const Pace pace_;
  const double interval_ns_;  // 0 at full load
  const int64_t start_ns_;
  int64_t now_ns_;
  uint64_t sent_count_ = 0;
  Tally tally_;
  std::vector<Request> open_;  // by tag
  std::vector<uint32_t> free_tags_;
  std::vector<Request> burst_;
  std::vector<TaggedAnswer> answers_;
};

}  // namespace casbook::load
