#include "gateway/peers/group_backup.h"

#include <filesystem>

#include "backup/book_backup.h"
#include "maintenance/host/backup_place.h"

namespace casbook::gateway {

namespace {

Result<std::string> choose_backup_path(const GatewayConfig& config, uint32_t group,
                                       const std::string& name) {
  constexpr size_t kNameBytesMax = 64;
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  if (name.empty() || name.size() > kNameBytesMax || name[0] == '.' ||
      !std::ranges::all_of(name, is_allowed))
    return bad_word("name", "up to 64 letters, digits, hyphens, underscores and inner dots", name);
  if (config.backup_directory.empty())
    return base::bad_argument(
        "its gateway has no backup directory. Set backup_directory in [gateway]");
  std::error_code failure;
  const auto path = std::filesystem::absolute(config.backup_directory, failure) / name /
                    ("group-" + std::to_string(group));
  if (std::filesystem::exists(path, failure))
    return base::error_of(Code::file_exists, path.string());
  return path.string();
}

}  // namespace

Result<sharding::BackupState> take_checkpoint(const GatewayConfig& config, uint32_t group,
                                              const sharding::TakeCheckpoint& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  const auto position =
      backup::checkpoint_if_served(config.book, config.directory, kAnswerTimeoutMax);
  if (!position) return position.error();
  if (!*position) return Code::not_served;
  return sharding::BackupState{(*position)->value, *path};
}

Result<sharding::BackupState> copy_backup(const GatewayConfig& config, uint32_t group,
                                          const sharding::CopyBackup& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  const auto book = Book::observe(config.book, config.directory);
  if (!book) return book.error();
  // The warnings for a new directory concern only the age of the last backup.
  backup::BackupWriter writer(*path, backup::Archive::included, [](const std::string&) {});
  writer.set_keeping(daemon::judge_backup_place(*path, book->status().journal.directory,
                                                [](const std::string&) {}));
  writer.attach("cut.json", request.cut);
  const auto copied = writer.update(*book, Position{request.position});
  if (!copied) return copied.error();
  return sharding::BackupState{copied->last.value, *path};
}

}  // namespace casbook::gateway
