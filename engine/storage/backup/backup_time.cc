#include "backup/backup_time.h"

#include <cstring>
#include <filesystem>

#include <sys/stat.h>

#include "backup/file_copy.h"
#include "backup/manifest.h"
#include "journal/block_file.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"

namespace casbook::backup {

namespace {

constexpr journal::BlockFile kBackupTimeFile{.name = "last-backup",
                                             .magic = 0x424c4b4f4f4243,  // "CBOOKLB"
                                             .format = 1,
                                             .what = "note of the last backup"};

struct BackupTimeBlock {
  uint64_t magic = 0;
  uint32_t format = 0;
  uint32_t reserved = 0;
  int64_t time_ms = 0;
  uint64_t checksum = 0;
};

constexpr journal::BlockFile kBackupPlaceFile{.name = "last-backup-place",
                                              .magic = 0x50424b4f4f4243,  // "CBOOKBP"
                                              .format = 1,
                                              .what = "note of the last backup's place"};

struct BackupPlaceBlock {
  uint64_t magic = 0;
  uint32_t format = 0;
  uint32_t reserved = 0;
  uint64_t device = 0;
  char path[4000] = {};
  uint64_t checksum = 0;

  std::string read_path() const { return {path, strnlen(path, sizeof path)}; }
};
static_assert(offsetof(BackupPlaceBlock, path) == 24 && sizeof(BackupPlaceBlock) == 4032);

// Returns the device of the path or of its nearest parent that exists, or 0.
uint64_t find_device(const std::string& path) {
  const std::string missing = journal::find_missing_parent(path + "/" + kManifestName);
  const std::string existing =
      missing.empty() ? path : std::filesystem::path(missing).parent_path().string();
  struct stat status{};
  return stat(existing.c_str(), &status) == 0 ? status.st_dev : 0;
}

// A disk that was unmounted, or that this process cannot see, may still have the backup.
bool has_lost_files(const BackupPlaceBlock& place) {
  const std::string path = place.read_path();
  if (path.empty() || find_device(path) != place.device) return false;
  const auto backup = journal::DirectoryStorage::at(path);
  const auto stamp = backup.read_stamp(kManifestName);
  const auto manifest = stamp ? read_manifest(backup) : stamp.error();
  if (!manifest)
    return manifest.error().code == Code::book_missing || manifest.error().code == Code::damaged;
  const auto whole = check_sizes(backup, manifest->files);
  if (whole || whole.error().code != Code::damaged) return false;
  // The writer may have replaced the manifest meanwhile.
  const auto again = backup.read_stamp(kManifestName);
  return !again || *again == *stamp;
}

}  // namespace

Result<void> write_backup_time(const std::string& journal_directory, int64_t time_ms,
                               const std::string& backup) {
  auto storage = journal::DirectoryStorage::at(journal_directory);
  BackupPlaceBlock place;
  if (!backup.empty() && backup.size() <= sizeof place.path) {
    backup.copy(place.path, sizeof place.path);
    place.device = find_device(backup);
  }
  const auto former = journal::read_block_of<BackupPlaceBlock>(storage, kBackupPlaceFile);
  if (!former || former->device != place.device || former->read_path() != place.read_path())
    if (auto written = journal::write_block_of(storage, kBackupPlaceFile, place); !written)
      return written;
  return journal::write_block_of(storage, kBackupTimeFile, BackupTimeBlock{.time_ms = time_ms});
}

std::optional<int64_t> read_backup_time(const std::string& journal_directory) {
  const auto storage = journal::DirectoryStorage::at(journal_directory);
  const auto block = journal::read_block_of<BackupTimeBlock>(storage, kBackupTimeFile);
  if (!block) return std::nullopt;
  const auto place = journal::read_block_of<BackupPlaceBlock>(storage, kBackupPlaceFile);
  return place && has_lost_files(*place) ? std::nullopt : std::optional(block->time_ms);
}

}  // namespace casbook::backup
