// Sends a request of the workload through the public API.
#pragma once

#include <casbook/book.h>
#include <casbook/session.h>

#include "support/ledger/ledger_model.h"

namespace casbook::test {

struct LedgerCallOptions {
  // Without a level, account changes use their default, and other requests the book's best level.
  std::optional<Level> level = Level::memory;
  std::chrono::milliseconds timeout{0};
  // If this is set, a refund carries the original payment as the model has it.
  const ModelState* originals = nullptr;
  uint64_t operation_id = 0;  // of an acquisition or a release
};

// Calls that take no level, such as those of leases, do not wait for one.
LedgerAnswer call_ledger(const Book& book, Session& session, const LedgerRequest& request,
                         const LedgerCallOptions& options);

}  // namespace casbook::test
