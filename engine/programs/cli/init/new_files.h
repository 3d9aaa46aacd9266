// Creates several files, all or none: unless keep() is called, the destructor removes them again.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "journal/ownership.h"

namespace casbook::cli {

class NewFiles {
 public:
  NewFiles() = default;
  ~NewFiles();
  NewFiles(const NewFiles&) = delete;
  NewFiles& operator=(const NewFiles&) = delete;

  // Writes and syncs a file, and creates its missing parents. Errors: file_exists; those of a disk.
  Result<void> add(const std::string& path, std::string_view text, mode_t mode,
                   std::optional<journal::Owner> owner = std::nullopt);
  // Takes over a file that the caller has just created.
  void adopt(const std::string& path) { paths_.push_back(path); }
  Result<void> make_parents(const std::string& path);
  void keep() { paths_.clear(); }

 private:
  std::vector<std::string> paths_;  // files and directories, in the order of their creation
};

}  // namespace casbook::cli
