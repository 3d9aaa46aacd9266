#include "maintenance/host/backup_place.h"

#include <filesystem>

#include "base/error.h"
#include "journal/ownership.h"
#include "maintenance/host/mounts.h"

namespace casbook::daemon {

namespace {

// These may keep data in a cache after a sync.
bool may_skip_syncs(const Mount& mount) {
  const std::string options = "," + mount.options + ",";
  return mount.type == "fuse" || mount.type.starts_with("fuse.") || mount.type == "9p" ||
         options.find(",nobarrier,") != options.npos ||
         options.find(",nostrictsync,") != options.npos ||
         options.find("volatile,") != options.npos;
}

}  // namespace

Result<backup::TargetDurability> judge_backup_place(const std::string& target,
                                                    const std::string& journal_directory,
                                                    const backup::Warn& warn) {
  const auto refuse = [&](const std::string& where) {
    return base::bad_argument("TARGET: expected a directory on another disk, but " + target +
                              " is " + where);
  };
  const std::string path = resolve_path(target);
  const std::string missing = journal::find_missing_parent(path + "/any");
  const std::string existing =
      missing.empty() ? path : std::filesystem::path(missing).parent_path().string();
  if (is_within(path, resolve_path(journal_directory)))
    return refuse("inside the journal, and would be lost with it");
  // A journal in memory needs journal.in_memory, which declares the book to be one for tests.
  if (const std::string memory = memory_under(existing);
      !memory.empty() && memory_under(journal_directory).empty())
    return refuse("on " + memory + ", and would be lost at a reboot");
  if (const std::string point = find_unmounted_point(path); !point.empty())
    return refuse("below " + point + ", which /etc/fstab lists but which is not mounted");
  const auto mount = find_mount(existing);
  if (mount && may_skip_syncs(*mount))
    warn(target + " is on a mount (" + mount->type +
         ") that may report a sync before the data is safe. Back up to a disk, and copy the "
         "backup from there");
  return mount && is_remote(*mount) ? backup::TargetDurability::remote
                                    : backup::TargetDurability::local;
}

}  // namespace casbook::daemon
