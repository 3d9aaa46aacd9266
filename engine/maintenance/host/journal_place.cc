#include "maintenance/host/journal_place.h"

#include <filesystem>

#include <sys/resource.h>

#include "base/error.h"
#include "maintenance/host/mounts.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr rlim_t kDescriptorsMin = 64;

// On a remote file system, this host cannot tell whether a sync reaches a disk.
void warn_of_remote_disk(const std::string& directory) {
  if (const auto mount = find_mount(directory); mount && is_remote(*mount))
    raise_trouble(
        {.name = "journal_not_local",
         .severity = Severity::warn,
         .text =
             "the journal " + directory + " is on " + mount->type +
             ", so payments are durable only if the file server honours syncs and locks. Prefer "
             "a local disk. With NFS, export with sync, and mount with hard and without nolock"});
}

}  // namespace

Result<void> expect_disk(const std::string& directory) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path path = fs::absolute(directory, error);
  const std::string memory =
      memory_under(fs::exists(path, error) ? path.string() : path.parent_path().string());
  if (memory.empty()) return {};
  return base::bad_argument(
      "journal directory " + directory + " is on " + memory +
      ", which loses its contents when the host restarts. Use a directory on a disk");
}

Result<void> check_cold_directory(const JournalConfig& config) {
  namespace fs = std::filesystem;
  const std::string& cold = config.cold_directory;
  if (cold.empty()) return {};
  if (const std::string memory = memory_under(cold); !memory.empty() && !config.in_memory)
    return base::bad_argument("journal.cold_directory: expected a directory on a disk, but " +
                              cold + " is on " + memory);
  std::error_code error;
  const fs::path within = fs::relative(cold, fs::absolute(config.directory, error), error);
  if (within.empty() || *within.begin() == "..") return {};
  return base::bad_argument("journal.cold_directory: expected a path outside " + config.directory);
}

Result<void> check_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < kDescriptorsMin)
    return base::error_of(Code::io_error, "the daemon needs " + std::to_string(kDescriptorsMin) +
                                              " open files, but the limit is " +
                                              std::to_string(limit.rlim_cur) +
                                              ". Raise ulimit -n (LimitNOFILE=)");
  return {};
}

Result<std::unique_ptr<journal::DirectoryStorage>> open_journal_directory(
    const JournalConfig& config) {
  if (!config.in_memory)
    if (auto checked = expect_disk(config.directory); !checked) return checked.error();
  if (auto checked = check_cold_directory(config); !checked) return checked.error();
  if (auto checked = check_descriptor_limit(); !checked) return checked.error();
  auto storage = journal::DirectoryStorage::open(
      config.directory, {.direct = config.direct, .limits = daemon_limits()});
  if (storage) warn_of_remote_disk((*storage)->describe());
  return storage;
}

}  // namespace casbook::daemon
