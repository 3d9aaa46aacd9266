#include "cli/init/new_files.h"

#include <cstdio>
#include <filesystem>

#include "base/error.h"
#include "journal/synced_file.h"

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
  auto written = journal::write_new_file(path, text, {.mode = mode, .owner = owner});
  if (!written && written.error().code == Code::file_exists)
    return base::error_of(Code::file_exists, path);
  if (!written) return written;
  adopt(path);
  return {};
}

}  // namespace casbook::cli
