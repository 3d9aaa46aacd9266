// The file in which a book goes on after a resize: its plan, its cells, its first checkpoint. The
// steps that one host (resize.h) and a group (group_resize.h) have in common.
#pragma once

#include "book/audit/carry_over.h"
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

// Copies all cells into `next`, whose log goes on behind `last`, with the gate shut in that term.
// Time and errors: as book::carry_over().
Result<book::CarryTime> fill_next_file(const commit::Store& old, arena::Mapping& next,
                                       Position last,
                                       const std::optional<book::CarryTime>& time = {});

// Does the same where the cells of `next` are formatted already.
Result<book::CarryTime> fill_formatted_file(const commit::Store& old, arena::Mapping& next,
                                            Position last,
                                            const std::optional<book::CarryTime>& time = {});

// Writes a checkpoint of a file that was just filled, and verifies it. `index`: of the journal's
// entry that ends with `last`.
Result<void> checkpoint_next_file(const commit::Store& next, journal::Storage& storage,
                                  journal::CheckpointRequest request, Position last,
                                  uint64_t index);

// Returns whether a subscriber at `from_lsn` misses only what every stop and start leaves.
bool has_only_marks_and_ticks(const commit::Store& store, uint64_t from_lsn);
// Refuses, with backpressure, where a subscriber would miss a record: the next ring begins empty.
enum class Subscribers { all, absent };
Result<void> expect_subscribers_caught_up(const commit::Store& old, Subscribers which);

}  // namespace casbook::daemon
