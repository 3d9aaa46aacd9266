// Who owns the files that root creates. The service runs as a user of its own, so it could not use
// what `sudo casbook restore` or `sudo casbook cluster keygen` left to root.
#pragma once

#include <optional>
#include <string>

#include <sys/types.h>

#include <casbook/result.h>

#include "arena/os_file.h"

namespace casbook::journal {

constexpr const char* kServiceUserName = "casbook";

struct Owner {
  uid_t user = 0;
  gid_t group = 0;
};

// Each returns nothing if the user or the path does not exist.
std::optional<Owner> find_user(const std::string& name);
std::optional<Owner> find_owner(const std::string& path);
// Returns the user of the installed service if this process is root, and so can give it files.
std::optional<Owner> find_service_user_as_root();

// Gives an open file or directory to `owner`. `path` is for the error.
Result<void> give_file(const arena::OsFile& file, const std::string& path, Owner owner);
// Gives a directory to `owner`, without following a symbolic link.
Result<void> give_directory(const std::string& path, Owner owner);
// Returns the owner of the directory that contains `path`, if this process is root and that owner
// is not. What root creates at `path` has to be given to that user.
std::optional<Owner> find_inherited_owner(const std::string& path);

// Returns whether this process may create files in the directory.
bool may_write_in(const std::string& directory);
// Waits for a lock that lasts while the result is open. Not every file server can lock a directory.
arena::OsFile lock_directory(const std::string& path);

// As disk_error(), but it never says that a book is missing.
Error creation_error(int error_number, const std::string& path);
// Returns the outermost directory above `path` that does not exist, or an empty text.
std::string find_missing_parent(const std::string& path);
// Creates and syncs the missing directories above `path`. Every user may enter them.
Result<void> make_parent_directories(const std::string& path);
// Creates a directory for a journal or a backup, with its parents, and gives it to `owner`. Does
// nothing if the directory exists and has files in it.
Result<void> make_directory_for(const std::string& path, std::optional<Owner> owner);

}  // namespace casbook::journal
