// Keeps a book's ID runs open for all threads that use one Core.
//
// A removed run holds its disk space for as long as it is open. So only a part of the process that
// wakes regularly can be the owner. Without one, each lookup opens the runs that it needs.
#pragma once

#include <memory>

#include "api/core.h"

namespace casbook::book {
class OpenRuns;
}  // namespace casbook::book

namespace casbook::api {

// One thread at a time. Its destruction closes the runs.
class OpenRunsOwner {
 public:
  // Keeps the runs of `core`, and closes those that are no longer needed. Null closes all of them.
  // Call it at least once a second.
  void tend(const Core* core);

 private:
  std::shared_ptr<book::OpenRuns> runs_;
};

}  // namespace casbook::api
