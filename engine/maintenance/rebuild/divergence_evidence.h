// What a host keeps of a diverged book before it rebuilds that book:
//
//   JOURNAL/diverged/TIME/report.txt     when and where the difference was found
//   JOURNAL/diverged/TIME/casbook.BOOK   a copy of the book's file, if the disk has room for it
//   JOURNAL/diverged/TIME/checkpoint-*   links to the checkpoints, if a copy replaces them
//
// Only an operator removes these directories. Their number limits the rebuilds, so that a host with
// bad memory neither rebuilds for ever nor fills its disk, even across restarts.
//
// All functions block on the journal's disk.
#pragma once

#include <functional>
#include <string>

#include "arena/arena.h"
#include "journal/storage.h"

namespace casbook::daemon {

constexpr size_t kDivergenceCasesMax = 2;

struct EvidenceRequest {
  std::string report;
  bool keeps_checkpoints = false;
  uint64_t spare_bytes = 0;  // the book is copied only if this much of the disk stays free
  std::function<bool()> must_stop;
};

// Writes and syncs a new directory of evidence, and returns its path. A book that cannot be copied
// is noted in the report and is no error. Errors: book_exists if there are kDivergenceCasesMax
// directories already, wait_cancelled, and the errors of the disk.
Result<std::string> save_evidence(const journal::Storage& journal, const arena::Mapping& book,
                                  const EvidenceRequest& request);

// Raises the trouble `divergence_evidence` while there is evidence, and clears it otherwise.
void report_evidence(const journal::Storage& journal);

}  // namespace casbook::daemon
