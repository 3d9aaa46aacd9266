#include "history/beginning.h"

#include "history/retention.h"
#include "history/stored.h"
#include "journal/directory_storage.h"

namespace casbook::past {

namespace {

enum class BeginningAge { current, former };

Result<std::vector<std::string>> list_beginnings_of(const std::string& journal_directory,
                                                    BeginningAge age) {
  if (!has_archive(journal_directory)) return std::vector<std::string>();
  const auto retention = read_retention(journal_directory);
  if (!retention) return retention.error();
  auto names =
      journal::list_checkpoints(journal::DirectoryStorage::at(archive_path(journal_directory)));
  if (!names) return names;
  std::erase_if(*names, [&](const std::string& name) {
    const bool is_former = journal::checkpoint_position(name)->lsn() < retention->dropped_lsn;
    return is_former != (age == BeginningAge::former);
  });
  return names;
}

}  // namespace

Result<std::vector<std::string>> list_beginnings(const std::string& journal_directory) {
  return list_beginnings_of(journal_directory, BeginningAge::current);
}

Result<void> remove_former_beginnings(const std::string& journal_directory) {
  const auto names = list_beginnings_of(journal_directory, BeginningAge::former);
  if (!names) return names.error();
  auto archive = journal::DirectoryStorage::at(archive_path(journal_directory));
  for (const std::string& name : *names)
    if (auto removed = archive.remove(name); !removed) return removed;
  return {};
}

}  // namespace casbook::past
