// The rule for every file with a key, a password or password hashes.
//
// Such a file belongs to the process's user or to root, and no other user can open it. Root also
// trusts the user of the service. A process of another user may read a file of root through the
// file's group, which is how systemd and Kubernetes pass secrets.
#pragma once

#include <string>

#include <sys/stat.h>

#include <casbook/result.h>

namespace casbook::journal {

// Checks the file's rights, and keeps this process's memory out of core dumps. Call it before
// reading the file. Errors: no_permission, whose detail begins with `name`.
Result<void> guard_secret(const struct stat& file, const std::string& name);
// Does the same for the path that the setting `key` names. It accepts an empty path and a missing
// file, which the file's reader reports.
Result<void> guard_secret_file(const std::string& key, const std::string& path);

}  // namespace casbook::journal
