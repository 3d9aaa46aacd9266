// A report that is written beside its path, synced, and then renamed, so that a reader never sees a
// part of it. A path that is not a regular file, like /dev/null, is written directly.
#pragma once

#include <optional>
#include <string>

#include "arena/os_file.h"

namespace casbook::files {

// All errors are io_error, and name the option and the path.
class NewFile {
 public:
  NewFile(const char* option, std::string path) : option_(option), path_(std::move(path)) {}
  ~NewFile();
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  // Writes `head` at once, which finds a full disk before anything is paid. Only users who may read
  // the regular file `source` get access, as far as the umask allows. If there is no such file,
  // it is private. A text without payments passes std::nullopt, and only the umask applies.
  Result<void> open(std::string_view head, const std::optional<std::string>& source);
  bool is_open() const { return file_.is_open(); }
  // Buffers the text. publish() reports a failure to write it. Precondition: is_open().
  void write(std::string_view text);
  // Returns false if the path is in use and may not be replaced. It can then be called again.
  Result<bool> publish(bool may_replace);
  const std::string& path() const { return path_; }

 private:
  void flush();
  Error cannot_write(int error_number) const;

  const char* const option_;
  const std::string path_;
  std::string temporary_;  // empty if nothing is to be renamed or removed
  arena::OsFile file_;
  std::string buffer_;
  Result<void> written_;  // After a failure, nothing more is written.
};

}  // namespace casbook::files
