// Writes and syncs the files that are outside a Storage, such as keys, configurations and reports.
// They can have any size, whereas a Storage writes whole blocks.
//
// Everything here blocks. Errors are those of disk_error(), and keep the `error_number`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "journal/ownership.h"

namespace casbook::journal {

struct NewFileOptions {
  std::optional<mode_t> mode{};  // It replaces 0600, whatever the umask is.
  std::optional<Owner> owner{};
  const char* description = "";  // such as "key file ", before the path in an error of creating
};

// Creates a file with that content, and syncs the file and its directory. After an error it leaves
// no new file. Errors also: file_exists, even for a symbolic link that leads nowhere.
Result<void> write_new_file(const std::string& path, std::string_view bytes,
                            const NewFileOptions& options = {});

// The steps of write_new_file() follow, for a file that is written in parts or in place.

// The umask applies to `mode`.
Result<arena::OsFile> create_new_file(const std::string& path, mode_t mode = 0600,
                                      const char* description = "");
// Writes at the file's offset, and continues after a signal or a short write. The file may be a
// pipe. In these three, `path` is only for the error.
Result<void> write_all(const arena::OsFile& file, std::string_view bytes, const std::string& path);
Result<void> sync_file(const arena::OsFile& file, const std::string& path);
Result<void> write_and_sync(const arena::OsFile& file, std::string_view bytes,
                            const std::string& path);
// Makes the name of a file or a directory durable.
Result<void> sync_parent_directory(const std::string& path);

}  // namespace casbook::journal
