// Writes renumbered copies of a journal's history and ID runs. The originals are only read.
#pragma once

#include <string>

#include <casbook/types.h>

namespace casbook::renumber {

// Gives `to` an archive of the records up to `last`. Errors: as past::rewrite_history().
Result<void> renumber_history(const std::string& from, const std::string& to, Position last);
// Gives `to` the runs up to `spilled`. Errors: damaged, also if a run is missing; disk errors.
Result<void> renumber_id_runs(const std::string& from, const std::string& to, uint64_t spilled);

}  // namespace casbook::renumber
