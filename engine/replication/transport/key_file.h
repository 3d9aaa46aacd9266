// The file with the cluster's keys: one line each, the one that is sealed with first.
//
//   casbook-cluster-key-1 64 hexadecimal digits
//
// One key, or two while the hosts change from one to the other (../node/PROTOCOL.md, 11). A change
// is made in place, under a lock. Renaming another file over this one would remove the mount by
// which systemd hides it from a running gateway or feed.
#pragma once

#include <string>

#include "journal/ownership.h"
#include "transport/keys.h"

namespace casbook::transport {

// Errors of all: no_permission (group or others may open it, or it is not this user's or root's),
// damaged, format_newer, bad_argument (no such file), io_error, no_space.

// A new key to a new file, mode 0600; synced. file_exists: there is such a file.
Result<ClusterKeys> write_new_key(const std::string& path,
                                  std::optional<journal::Owner> owner = std::nullopt);
// Root may also read the file of the service's user.
Result<ClusterKeys> read_keys(const std::string& path);

// Owner and mode stay, and root may change the file of any user.
// bad_argument: the file has not as many keys as that needs.
enum class KeyChange {
  append,  // a new key as the second
  swap,    // the second first
  drop,    // the second away
};
Result<ClusterKeys> change_keys(const std::string& path, KeyChange change);

}  // namespace casbook::transport
