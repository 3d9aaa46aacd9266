// Plans, fills and checkpoints the new file of a resized book. A single host (resize.h) and a
// cluster (group_resize.h) share these steps.
#pragma once

#include "book/audit/migration.h"
#include "journal/checkpoint.h"
#include "maintenance/rebuild/resize.h"

namespace casbook::daemon {

// Returns whether the cells are laid out as in format 7. So are those of a later file that
// was rebuilt from a journal of release 0.1.
inline bool has_former_cells(const arena::Mapping& mapping) {
  return mapping.geometry().id_buckets == 0;
}

// Plans a file in this release's format, with the rights of `old`. Errors: bad_argument.
Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old, const std::string& directory,
                                            const std::string& book, const NewLimits& limits);

// Copies all cells into `next`, whose log continues after `last` with the gate closed in that term.
// See book::migrate_book() for `time` and the errors.
Result<book::MigrationTime> fill_next_file(const commit::Store& old, arena::Mapping& next,
                                           Position last,
                                           const std::optional<book::MigrationTime>& time = {});

// Does the same for a file whose cells are already formatted.
Result<book::MigrationTime> fill_formatted_file(
    const commit::Store& old, arena::Mapping& next, Position last,
    const std::optional<book::MigrationTime>& time = {});

// Writes and verifies a checkpoint of a newly filled file. Journal entry `index` ends with `last`.
Result<void> checkpoint_next_file(const commit::Store& next, journal::Storage& storage,
                                  journal::CheckpointRequest request, Position last,
                                  uint64_t index);

// Returns whether all records from `from_lsn` on are term marks or clock ticks.
bool has_only_marks_and_ticks(const commit::Store& store, uint64_t from_lsn);
// Fails with backpressure if a subscriber has unread records, because the new ring starts empty.
enum class Subscribers { all, absent };
Result<void> expect_subscribers_caught_up(const commit::Store& old, Subscribers which);

}  // namespace casbook::daemon
