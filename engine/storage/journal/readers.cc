#include "journal/readers.h"

#include <cerrno>

#include <sys/stat.h>
#include <unistd.h>

#include "journal/directory_storage.h"

namespace casbook::journal {

namespace {

bool may_restrict(const struct stat& status) {
  return S_ISDIR(status.st_mode) && (status.st_mode & S_ISVTX) == 0 &&
         (geteuid() == 0 || status.st_uid == geteuid());
}

}  // namespace

Readers find_readers(const std::string& path) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) return {};
  return {status.st_mode, status.st_gid};
}

Result<void> restrict_directory(const std::string& path, Readers readers) {
  struct stat status{};
  if ((readers.mode & S_IROTH) != 0 || stat(path.c_str(), &status) != 0 || !may_restrict(status))
    return {};
  const bool admits_group = (readers.mode & S_IRGRP) != 0 && readers.group == status.st_gid;
  const mode_t denied = admits_group ? S_IRWXO : S_IRWXG | S_IRWXO;
  if ((status.st_mode & denied) == 0) return {};
  // A file system without modes, such as FAT or SMB, has them in the options of its mount.
  if (chmod(path.c_str(), status.st_mode & ALLPERMS & ~denied) == 0 || errno == EPERM ||
      errno == ENOTSUP)
    return {};
  return disk_error(errno, "change the mode of", path);
}

mode_t choose_file_mode(const std::string& directory) {
  struct stat status{};
  const bool is_shared = stat(directory.c_str(), &status) == 0 && may_restrict(status) &&
                         (status.st_mode & S_IRGRP) != 0;
  return is_shared ? 0640 : 0600;
}

}  // namespace casbook::journal
