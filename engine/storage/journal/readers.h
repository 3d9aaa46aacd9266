// Keeps the copies of a book on disk from users who cannot read the book itself.
//
// The directory of a journal or a backup is the barrier, so the files in it need no change.
#pragma once

#include <string>

#include <sys/types.h>

#include <casbook/result.h>

namespace casbook::journal {

// The users who may read a file. By default that is only its owner.
struct Readers {
  mode_t mode = 0600;
  gid_t group = 0;
};
// Returns the default if the path cannot be examined.
Readers find_readers(const std::string& path);

// Takes their permissions from the group and from others, unless they are among the readers. It
// skips a directory that is missing, shared like /tmp, or another user's. Errors: those of the
// disk.
Result<void> restrict_directory(const std::string& path, Readers readers);

// Returns the mode for a new file. It is private unless the directory lets its group in, and
// restrict_directory() could have changed that.
mode_t choose_file_mode(const std::string& directory);

}  // namespace casbook::journal
