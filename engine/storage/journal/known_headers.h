// Remembers the headers of a journal's segments, so that a running daemon can write a destroyed one
// again. No reader can list the segments without it, and other hosts have different headers.
#pragma once

#include <map>

#include "journal/format.h"

namespace casbook::journal {

// One thread at a time uses it. No segment may be replaced by another of its name meanwhile.
class KnownHeaders {
 public:
  // Reads every header from the disk. Notes the intact ones, rewrites those that readers cannot
  // correct, and returns the names of the latter. What fails is left for the next call.
  std::vector<std::string> mend(Storage& storage);

 private:
  std::map<std::string, SegmentHeader> headers_;
};

}  // namespace casbook::journal
