#include "gateway/peers/group_backup.h"

#include <filesystem>

#include "backup/book_backup.h"
#include "journal/directory_storage.h"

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

// The storage writes whole blocks, so the JSON is filled up with blanks.
Result<void> write_cut(const std::string& path, std::string text) {
  const auto storage = journal::DirectoryStorage::open(path);
  if (!storage) return storage.error();
  text.resize(journal::round_up_to_block(text.size() + 1) - 1, ' ');
  text += '\n';
  const std::unique_ptr<std::byte, journal::Free> block(
      static_cast<std::byte*>(std::aligned_alloc(journal::kBlockBytes, text.size())));
  if (!block) return Code::no_memory;
  text.copy(reinterpret_cast<char*>(block.get()), text.size());
  const auto file = (*storage)->create("cut.json");
  if (!file) return file.error();
  if (auto written = (*file)->write(0, {block.get(), text.size()}); !written) return written;
  if (auto synced = (*file)->sync(); !synced) return synced;
  return (*storage)->sync_directory();
}

}  // namespace

Result<sharding::BackupState> take_checkpoint(const GatewayConfig& config, uint32_t group,
                                              const sharding::TakeCheckpoint& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  auto book = Book::attach(config.book, config.directory);
  const auto position = book ? book->request_checkpoint(kAnswerTimeoutMax) : book.error();
  if (!position) return position.error();
  return sharding::BackupState{position->value, *path};
}

Result<sharding::BackupState> copy_backup(const GatewayConfig& config, uint32_t group,
                                          const sharding::CopyBackup& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  const auto book = Book::observe(config.book, config.directory);
  if (!book) return book.error();
  const auto copied =
      backup::copy_book(*book, {request.position}, *path, backup::Archive::included);
  if (!copied) return copied.error();
  if (auto written = write_cut(*path, request.cut); !written) return written.error();
  return sharding::BackupState{copied->position.value, *path};
}

}  // namespace casbook::gateway
