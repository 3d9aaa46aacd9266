#include "maintenance/rebuild/stale_arena.h"

#include <cerrno>

#include <fcntl.h>

#include "arena/boot_stamp.h"
#include "base/error.h"
#include "support/event_log.h"

namespace casbook::daemon {

Result<bool> distrust_files_on_disk(const Config& config, uint64_t journal_id) {
  if (!arena::survives_reboot(config.create.directory)) return false;
  const auto path = arena::book_path(config.create.directory, config.book);
  if (!path) return path.error();
  const arena::OsFile file(open(path->c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  if (!file.is_open() && errno != ENOENT) return arena::os_error(errno, "cannot open", *path);
  const auto owner = file.is_open() ? arena::find_journal_of_stale(file, *path) : uint64_t{0};
  if (!owner) return owner.error();
  const bool is_stale = *owner != 0;
  if (is_stale && *owner != journal_id)
    return base::error_of(Code::foreign_journal, *path + " belongs to a journal that is not in " +
                                                     config.journal.directory +
                                                     ". Check journal.directory");
  for (const std::string& filter : {arena::id_filter_path(*path), arena::new_id_filter_path(*path)})
    if (unlink(filter.c_str()) != 0 && errno != ENOENT)
      return arena::os_error(errno, "cannot remove", filter);
  if (is_stale) log_event(Severity::info, "arena_stale", {{"path", *path}});
  return is_stale;
}

}  // namespace casbook::daemon
