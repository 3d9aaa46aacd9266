#include "journal/secret_file.h"

#include <unistd.h>

#include "arena/core_dumps.h"
#include "base/error.h"
#include "journal/ownership.h"

namespace casbook::journal {

namespace {

bool is_trusted_with_secrets(uid_t owner) {
  if (owner == geteuid() || owner == 0) return true;
  const auto service = find_service_user_as_root();
  return service && service->user == owner;
}

}  // namespace

Result<void> guard_secret(const struct stat& file, const std::string& name) {
  if (!is_trusted_with_secrets(file.st_uid))
    return base::error_of(Code::no_permission,
                          name + " belongs to user " + std::to_string(file.st_uid) +
                              ". It must belong to the user who runs this program, or to root");
  const bool may_group_read = file.st_uid == 0 && geteuid() != 0;
  const mode_t allowed = may_group_read ? S_IRGRP : 0;
  if ((file.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0)
    return base::error_of(Code::no_permission,
                          name + " is accessible to the group or to others. Change its mode to " +
                              (may_group_read ? "0640 or 0440" : "0600 or 0400"));
  arena::keep_memory_out_of_core_dumps();
  return {};
}

Result<void> guard_secret_file(const std::string& key, const std::string& path) {
  struct stat file{};
  if (stat(path.c_str(), &file) != 0) return {};
  return guard_secret(file, key + ": " + path);
}

}  // namespace casbook::journal
