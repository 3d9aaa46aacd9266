// Plans, fills and checkpoints the new file of a resized book. A single host (resize.h) and a
// cluster (group_resize.h) share these steps.
#pragma once

#include "book/audit/book_copy.h"
#include "journal/checkpoint.h"
#include "journal/installation.h"
#include "journal/resize_order.h"
#include "log/follower.h"
#include "maintenance/rebuild/resize.h"
#include "migration/book/former_resize.h"

namespace casbook::daemon {

// Plans a file with the rights of `old`. The tables of a book with a journal get the addresses to
// grow in place. Errors: bad_argument.
Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old, const std::string& directory,
                                            const std::string& book, const NewLimits& limits);
// Does the same with the name, the directory and the rights of `place`.
Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old,
                                            const arena::CreateRequest& place,
                                            const NewLimits& limits);
// Plans the file that an order asks for. Errors also: format_newer.
Result<arena::CreateRequest> plan_ordered_file(const arena::Mapping& old,
                                               const std::string& directory,
                                               const std::string& book,
                                               const journal::ResizeOrder& order);

// Copies all cells into `next`, whose cells are formatted. Its log continues after `last`, with the
// gate closed in that term. If only `next` is converted, this is migration::convert_cells().
// See book/audit/book_copy.h for `date_ms` and the errors.
Result<void> fill_next_file(const commit::Store& old, arena::Mapping& next, Position last,
                            int64_t date_ms, migration::FormerResize former = {});
// Does the rest of that for a file that lacks only its leases and its log.
Result<void> finish_next_file(const commit::Store& old, arena::Mapping& next, Position last);

// Writes and verifies a checkpoint of a newly filled file. Journal entry `index` ends with `last`.
Result<void> checkpoint_next_file(const commit::Store& next, journal::Storage& storage,
                                  journal::CheckpointRequest request, Position last,
                                  uint64_t index);

// Writes what journal::install() puts in place of a single host's journal, which ends at `end`: the
// note, a checkpoint of `next`, and an empty segment.
Result<journal::Installation> write_next_journal(const commit::Store& next,
                                                 journal::Storage& storage,
                                                 const journal::CheckpointRequest& request,
                                                 const journal::JournalEnd& end, int64_t date_ms);

// Registers the subscribers at the first record of a new file.
Result<void> keep_subscribers(std::span<const log::FollowerInfo> subscribers,
                              const commit::Store& next);
// Returns whether all records from `from_lsn` on are term marks or clock ticks.
bool has_only_marks_and_ticks(const commit::Store& store, uint64_t from_lsn);
// Fails with backpressure if a subscriber has unread records, because the new ring starts empty.
enum class Subscribers { all, absent };
Result<void> expect_subscribers_caught_up(const commit::Store& old, Subscribers which);

}  // namespace casbook::daemon
