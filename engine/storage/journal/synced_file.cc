#include "journal/synced_file.h"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>

#include "journal/directory_storage.h"

namespace casbook::journal {

namespace {

Result<void> fill_new_file(const arena::OsFile& file, const std::string& path,
                           std::string_view bytes, const NewFileOptions& options) {
  if (options.owner)
    if (auto given = give_file(file, path, *options.owner); !given) return given;
  if (auto written = write_all(file, bytes, path); !written) return written;
  // Other users get access only to the whole content.
  if (options.mode && fchmod(file.fd(), *options.mode) != 0)
    return disk_error(errno, "write", path);
  if (auto synced = sync_file(file, path); !synced) return synced;
  return sync_parent_directory(path);
}

}  // namespace

Result<void> write_new_file(const std::string& path, std::string_view bytes,
                            const NewFileOptions& options) {
  const auto file = create_new_file(path, 0600, options.description);
  if (!file) return file.error();
  auto filled = fill_new_file(*file, path, bytes, options);
  if (!filled) (void)unlink(path.c_str());
  return filled;
}

Result<arena::OsFile> create_new_file(const std::string& path, mode_t mode,
                                      const char* description) {
  arena::OsFile file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (file.is_open()) return file;
  const int error_number = errno;
  Error error = creation_error(error_number, description + path);
  if (error_number == EEXIST) error.code = Code::file_exists;
  return error;
}

Result<void> write_all(const arena::OsFile& file, std::string_view bytes, const std::string& path) {
  // Progress: each round writes at least one byte, or follows a signal.
  while (!bytes.empty()) {
    const ssize_t count = write(file.fd(), bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return disk_error(count < 0 ? errno : ENOSPC, "write", path);
    bytes.remove_prefix(static_cast<size_t>(count));
  }
  return {};
}

Result<void> sync_file(const arena::OsFile& file, const std::string& path) {
  if (fsync(file.fd()) != 0) return disk_error(errno, "sync", path);
  return {};
}

Result<void> write_and_sync(const arena::OsFile& file, std::string_view bytes,
                            const std::string& path) {
  if (auto written = write_all(file, bytes, path); !written) return written;
  return sync_file(file, path);
}

Result<void> sync_parent_directory(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  return DirectoryStorage::at(parent.empty() ? "." : parent).sync_directory();
}

}  // namespace casbook::journal
