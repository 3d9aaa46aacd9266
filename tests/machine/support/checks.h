// What must hold for a simulated site whenever no fault is armed.
#pragma once

#include "machine/support/site.h"

namespace casbook::machine {

// Compares the book with the model, and sends up to `retries` old requests again.
void check_book(Site& site, uint64_t retries = UINT64_MAX);
// Compares the leader's history with the model, and audits the payment IDs. Only a host of a
// cluster may have gaps.
void check_history(Site& site);
// Reads the checkpoints, ID runs, index and archive of a journal or a backup.
Result<void> verify_files(const std::string& directory);
// A single host's backup must be complete, unless it was interrupted and is refused.
void check_backup(const std::string& directory, bool is_acknowledged, Position acknowledged);

}  // namespace casbook::machine
