#include "cli/new_files.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <fcntl.h>

#include "base/error.h"
#include "journal/directory_storage.h"

namespace casbook::cli {

NewFiles::~NewFiles() {
  for (auto path = paths_.rbegin(); path != paths_.rend(); ++path) (void)std::remove(path->c_str());
}

Result<void> NewFiles::make_parents(const std::string& path) {
  const std::string outermost = journal::find_missing_parent(path);
  if (outermost.empty()) return {};
  const auto first = std::ssize(paths_);
  for (auto parent = std::filesystem::path(path).parent_path();
       parent.native().starts_with(outermost); parent = parent.parent_path())
    paths_.insert(paths_.begin() + first, parent);
  return journal::make_parent_directories(path);
}

Result<void> NewFiles::add(const std::string& path, std::string_view text, mode_t mode,
                           std::optional<journal::Owner> owner) {
  if (auto made = make_parents(path); !made) return made;
  const arena::OsFile file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file.is_open() && errno == EEXIST) return base::error_of(Code::file_exists, path);
  if (!file.is_open()) return journal::creation_error(errno, path);
  adopt(path);
  if (owner)
    if (auto given = journal::give_file(file, path, *owner); !given) return given;
  errno = ENOSPC;  // a short write sets none
  if (write(file.fd(), text.data(), text.size()) != std::ssize(text) ||
      fchmod(file.fd(), mode) != 0 || fsync(file.fd()) != 0)
    return journal::disk_error(errno, "write", path);
  return {};
}

}  // namespace casbook::cli
