// The commit that gives a restored or recovered book its new incarnation (log/incarnations.h).
//
// A restore cannot choose the id, because each host of a cluster runs its own restore. It leaves a
// mark in the journal's shape instead, and the first daemon that opens a term commits the id. If
// that daemon dies before the commit is durable, the mark is still there for the next one.
#pragma once

#include <functional>

#include "journal/shape.h"
#include "log/log_writer.h"

namespace casbook::daemon {

// Commits a new incarnation if `shape` has the mark of a restore that has none yet.
// Precondition: the caller has opened a term, and no session can commit yet.
// Calls `make_room` while the ring is full. Errors: book_full, and those of any commit.
Result<void> begin_incarnation_if_due(log::LogWriter& writer, const journal::BookShape& shape,
                                      const std::function<Result<void>()>& make_room);

}  // namespace casbook::daemon
