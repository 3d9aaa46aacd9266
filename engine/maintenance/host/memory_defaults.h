// The memory that a book may take of this host, unless its configuration says otherwise.
#pragma once

#include <cstdint>
#include <string>

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns the memory that a book in this directory may count on: half of this host's, or the size
// of the file system if that is less.
uint64_t find_book_memory(const std::string& arena_directory);

// Returns the default of arena.memory_max. It is half of find_book_memory() in whole GiB, and at
// least 2 GiB. It is less if the directory would lack room for two copies of each of `book_count`
// books, which resizes and restores need. Precondition: `book_count` is not 0.
uint64_t choose_memory_max(const std::string& arena_directory, uint64_t book_count = 1);

// Gives `memory_bytes_max` its default if it is 0.
void complete_memory_max(Config& config);

}  // namespace casbook::daemon
