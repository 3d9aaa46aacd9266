#include "journal/ownership.h"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>

#include "journal/directory_storage.h"

namespace casbook::journal {

namespace {

constexpr std::string_view kServiceDirectory = "/var/lib/casbook";  // as tmpfiles.d makes it

std::filesystem::path parent_of(const std::string& path) {
  std::error_code ignored;
  auto absolute = std::filesystem::absolute(path, ignored).lexically_normal();
  if (!absolute.has_filename()) absolute = absolute.parent_path();  // it ended with a slash
  return absolute.parent_path();
}

arena::OsFile open_directory(const std::string& path, int flags = 0) {
  return arena::OsFile(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC | flags));
}

Result<void> make_synced_directory(const std::string& path, mode_t mode) {
  const auto service = path == kServiceDirectory ? find_service_user_as_root() : std::nullopt;
  if (service) mode = 0750;
  if (mkdir(path.c_str(), mode) != 0) return creation_error(errno, path);
  // The service has to enter it, whatever the umask of the user who ran sudo.
  if (geteuid() == 0 && fchmod(open_directory(path, O_NOFOLLOW).fd(), mode) != 0)
    return disk_error(errno, "change the mode of", path);
  if (auto synced = DirectoryStorage::at(parent_of(path)).sync_directory(); !synced) return synced;
  const auto owner = service ? service : find_inherited_owner(path);
  return owner ? give_directory(path, *owner) : Result<void>();
}

}  // namespace

bool may_write_in(const std::string& directory) { return access(directory.c_str(), W_OK) == 0; }

arena::OsFile lock_directory(const std::string& path) {
  arena::OsFile directory = open_directory(path);
  (void)flock(directory.fd(), LOCK_EX);
  return directory;
}

Error creation_error(int error_number, const std::string& path) {
  if (error_number == ENOENT) return arena::os_error(error_number, "create", path);
  return disk_error(error_number, "create", path);
}

std::optional<Owner> find_user(const std::string& name) {
  const passwd* const found = getpwnam(name.c_str());
  if (!found) return std::nullopt;
  return Owner{.user = found->pw_uid, .group = found->pw_gid};
}

std::optional<Owner> find_owner(const std::string& path) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) return std::nullopt;
  return Owner{.user = status.st_uid, .group = status.st_gid};
}

std::optional<Owner> find_service_user_as_root() {
  return geteuid() == 0 ? find_user(kServiceUserName) : std::nullopt;
}

Result<void> give_file(const arena::OsFile& file, const std::string& path, Owner owner) {
  if (fchown(file.fd(), owner.user, owner.group) == 0) return {};
  // A root that may not give files away, as in some containers and on NFS, keeps them.
  if (errno == EPERM || errno == EINVAL) return {};
  return disk_error(errno, "change the owner of", path);
}

Result<void> give_directory(const std::string& path, Owner owner) {
  const arena::OsFile directory = open_directory(path, O_NOFOLLOW);
  if (!directory.is_open()) return disk_error(errno, "open", path);
  return give_file(directory, path, owner);
}

std::optional<Owner> find_inherited_owner(const std::string& path) {
  if (geteuid() != 0) return std::nullopt;
  const auto owner = find_owner(parent_of(path));
  return owner && owner->user != 0 ? owner : std::nullopt;
}

std::string find_missing_parent(const std::string& path) {
  std::string missing;
  for (auto parent = parent_of(path); access(parent.c_str(), F_OK) != 0 && errno == ENOENT;
       parent = parent.parent_path())
    missing = parent;
  return missing;
}

Result<void> make_parent_directories(const std::string& path) {
  // Progress: each turn creates one more component of the path.
  for (std::string missing; !(missing = find_missing_parent(path)).empty();) {
    auto made = make_synced_directory(missing, 0755);
    // The leaders of two groups can write their backups below one directory at the same time.
    if (!made && (made.error().code != Code::book_exists || access(missing.c_str(), F_OK) != 0))
      return made;
  }
  return {};
}

Result<void> make_directory_for(const std::string& path, std::optional<Owner> owner) {
  if (path.empty()) return {};
  if (auto made = make_parent_directories(path); !made) return made;
  std::error_code failure;
  const auto status = std::filesystem::symlink_status(path, failure);
  if (failure == std::errc::no_such_file_or_directory) {
    if (auto made = make_synced_directory(path, 0750); !made) return made;
  } else if (!is_directory(status) || !std::filesystem::is_empty(path, failure)) {
    return {};
  }
  return owner ? give_directory(path, *owner) : Result<void>();
}

}  // namespace casbook::journal
