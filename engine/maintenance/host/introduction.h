// What a daemon says of itself in the arena that it serves, and numbers nobody else has.
#pragma once

#include <string_view>

#include "arena/arena.h"

namespace casbook::daemon {

// Tells readers where the history is. A rebuilt book needs that before it gets its name.
void publish_journal_directory(arena::JournalLines& lines, std::string_view journal_directory);
// Its process, when it began, where the journal is, and how many files of this book it has lost.
void introduce_daemon(arena::JournalLines& lines, std::string_view journal_directory);
// A file that this process served has lost its name.
void count_lost_file(std::string_view book, const arena::Mapping& file);
// Not 0. Blocking while the system has no randomness yet.
uint64_t random_number();

}  // namespace casbook::daemon
