// The backup of a served book: a checkpoint, the payment IDs on disk, and the archive.
//
// The checkpoint gets its name last, so a restore refuses the result of an interrupted backup.
#pragma once

#include <casbook/book.h>

#include "journal/checkpoint.h"

namespace casbook::backup {

enum class Archive { included, omitted };

// Copies the book as of its checkpoint at `position` to the directory `target`, which must be new
// or empty. Errors: book_missing if the daemon has removed that checkpoint; any disk error.
Result<journal::CheckpointInfo> copy_book(const Book& book, Position position,
                                          const std::string& target, Archive archive);

// Returns the error for a complete copy of a book in `target` whose archive could not be copied.
Error archive_not_copied(const std::string& target, const Error& cause);

}  // namespace casbook::backup
