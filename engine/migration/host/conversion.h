// Converts the files that an earlier release has left on a host. README.md has the steps and their
// crash windows. Each function does nothing if there is nothing to convert.
//
// Errors of all: already_served, which names the process; no_memory and no_space, with the bytes
// needed; account_exists, see book/twin_accounts.h; quarantined; backpressure if a subscriber has
// unread records; foreign_journal; those of a recovery.
#pragma once

#include <span>

#include "journal/directory_storage.h"
#include "maintenance/host/config.h"

namespace casbook::migration {

struct Converted {
  uint32_t former_format = 0;  // today's if it is converted already, and 0 if there is no book
  uint64_t incarnation = 0;    // of the new arena, which is closed, if the book has a journal
};

// Converts a single host's journal and arena, or a book that its daemon is about to adopt. The
// caller holds the journal's lock. `renames` are as for rename_accounts().
Result<Converted> convert_host(const daemon::Config& config, journal::DirectoryStorage& storage,
                               std::span<const std::string> renames = {});
// Does the same for a caller that holds no lock. Without a journal in `config`, it takes the one
// that the arena names.
Result<Converted> convert_stopped_book(daemon::Config config, std::span<const std::string> renames);

// Lets a node start on a journal that is not converted. Its leader then orders the conversion. The
// caller holds the journal's lock.
Result<void> prepare_node(const daemon::Config& config, journal::DirectoryStorage& storage);
// Removes what such a node leaves if it stops before the conversion, because the earlier release
// could not start beside that file.
void remove_unconverted_arena(const daemon::Config& config);

}  // namespace casbook::migration
