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

  void add(const FileHeader& header, const Step& step);
  // Returns the first lines of such steps, ordered by the later one.
  std::vector<Lines> list();

 private:
  std::vector<std::array<uint64_t, 4>> ids_;  // two hashes, the step's line, and its payment's hash
};

}  // namespace casbook::files
