#include "backup/backup_time.h"

#include "journal/block_file.h"
#include "journal/directory_storage.h"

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

}  // namespace

Result<void> write_backup_time(const std::string& journal_directory, int64_t time_ms) {
  auto storage = journal::DirectoryStorage::at(journal_directory);
  return journal::write_block_of(storage, kBackupTimeFile, BackupTimeBlock{.time_ms = time_ms});
}

std::optional<int64_t> read_backup_time(const std::string& journal_directory) {
  const auto block = journal::read_block_of<BackupTimeBlock>(
      journal::DirectoryStorage::at(journal_directory), kBackupTimeFile);
  return block ? std::optional(block->time_ms) : std::nullopt;
}

}  // namespace casbook::backup
