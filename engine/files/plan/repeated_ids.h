// Finds the steps of a file that have the same payment ID. The book pays only the first of them.
#pragma once

#include "files/plan/apply_step.h"

namespace casbook::files {

class RepeatedIds {
 public:
  struct Lines {
    uint64_t earlier = 0;
    uint64_t later = 0;
    bool is_same_payment = false;
  };

  // `id` and `payment` are hashes of its first row's ID and of its content.
  void add(const FileHeader& header, const Step& step, uint64_t id, uint64_t payment);
  // Returns the first lines of such steps, ordered by the later one.
  std::vector<Lines> list();

 private:
  std::vector<std::array<uint64_t, 3>> ids_;  // the ID, the step's line, and its payment
};

}  // namespace casbook::files
