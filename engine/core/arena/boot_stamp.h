// Tells whether an arena in a directory on a disk is from before the host's last boot.
//
// The kernel writes the pages of a mapped file back in any order. After a power cut, such a file
// is a mixture of old and new pages, which no check can tell from a book. A book with a journal is
// therefore trusted only in the boot that stamped it. Afterwards it is *stale*: it counts as
// missing, as it would in /dev/shm, and its daemon rebuilds it.
//
// The stamp is the word at byte 480 of the header page. A stored file may have 0 there.
#pragma once

#include <cstdint>
#include <string>

#include "arena/arena.h"

namespace casbook::arena {

// Returns a hash of the kernel's boot ID, or 0 if this process cannot read it.
uint64_t this_boot();

// Precondition: the mapping is writable, and the file is new or not stale.
void stamp_with_this_boot(const Mapping& mapping);

// Makes sure that a power cut leaves the header, with the stamp and the ID of the journal.
Result<void> sync_header_page(const Mapping& mapping);

// Returns the ID of the book's journal if the file is stale, and otherwise 0.
Result<uint64_t> find_journal_of_stale(const OsFile& file, const std::string& path);

// Returns false for a path on tmpfs, ramfs or hugetlbfs.
bool survives_reboot(const std::string& path);

}  // namespace casbook::arena
