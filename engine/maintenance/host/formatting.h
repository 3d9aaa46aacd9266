// The permission to begin a book, without which a daemon does not start on an empty directory.
//
// Formatting leaves the empty file `formatted` in the journal's directory. The first daemon creates
// the book with the sizes that are configured by then, and removes the file before it acknowledges
// a payment. The witness names the formatted directory, so journal.directory may change until then.
//
// Crash windows:
// - F1 The witness is reset, and the file is missing. No daemon starts, and format can be repeated.
// - F2 The journal has begun, and the file is still there. The next daemon removes it.
#pragma once

#include "journal/ownership.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

struct FormatOptions {
  bool forgets_lost_book = false;         // Formats although the witness has seen a journal.
  std::optional<journal::Owner> owner{};  // of a directory that is still empty
};

// Lets the next daemon begin an empty book. It can be repeated until then. Errors: book_exists if
// there is a journal, or was one; bad_argument for a joining host or an unfit directory; those of
// the disk.
Result<void> format_journal(const Config& config, const FormatOptions& options = {});

// Fails with book_missing unless the host has a journal, may begin one, or joins a cluster.
Result<void> expect_journal_or_format(const Config& config);

// Withdraws the permission. Precondition: the journal has a synced segment.
Result<void> end_format(const Config& config);

}  // namespace casbook::daemon
