#include "history/retention.h"

#include <algorithm>
#include <charconv>

#include "base/assert.h"
#include "base/error.h"
#include "history/stored_records.h"
#include "journal/block_file.h"
#include "journal/directory_storage.h"

namespace casbook::history {
namespace {

constexpr std::string_view kDroppedPrefix = "dropped-";
constexpr std::string_view kBeginsPrefix = "begins-";

constexpr journal::BlockFile kColdFile{.name = "cold",
                                       .magic = 0x44434b4f4f4243,  // "CBOOKCD"
                                       .format = 1,
                                       .what = "note of a cold directory"};

struct ColdBlock {
  uint64_t magic;
  uint32_t format;
  uint32_t path_bytes;
  char path[4000];
  uint64_t checksum;
};
static_assert(offsetof(ColdBlock, path) == 16 && sizeof(ColdBlock) == 4024);

std::string name_dropped_mark(uint64_t lsn) {
  return std::string(kDroppedPrefix) + std::to_string(lsn);
}

// Returns 0 for any other name.
uint64_t parse_dropped_mark(const std::string& name) {
  if (!name.starts_with(kDroppedPrefix)) return 0;
  uint64_t lsn = 0;
  std::from_chars(name.data() + kDroppedPrefix.size(), name.data() + name.size(), lsn);
  return name == name_dropped_mark(Position{lsn}.lsn()) ? lsn : 0;
}

std::string name_begins_mark(Retention retention) {
  return std::string(kBeginsPrefix) + std::to_string(retention.dropped_lsn) + "-" +
         std::to_string(retention.begins_ms);
}

// Returns zeros for any other name.
Retention parse_begins_mark(const std::string& name) {
  if (!name.starts_with(kBeginsPrefix)) return {};
  Retention retention;
  const char* const end = name.data() + name.size();
  const char* const dash =
      std::from_chars(name.data() + kBeginsPrefix.size(), end, retention.dropped_lsn).ptr;
  if (dash != end) std::from_chars(dash + 1, end, retention.begins_ms);
  return retention.begins_ms > 0 && name == name_begins_mark(retention) ? retention : Retention{};
}

Result<void> create_mark(journal::Storage& archive, const std::string& name) {
  const auto mark = archive.create(name);
  return mark || mark.error().code == Code::book_exists ? Result<void>() : mark.error();
}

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

Retention find_retention(std::span<const std::string> names) {
  Retention retention;
  for (const std::string& name : names)
    retention.dropped_lsn = std::max(retention.dropped_lsn, parse_dropped_mark(name));
  for (const std::string& name : names)
    if (const Retention mark = parse_begins_mark(name);
        mark.dropped_lsn == retention.dropped_lsn &&
        (retention.begins_ms == 0 || mark.begins_ms < retention.begins_ms) && mark.begins_ms != 0)
      retention = mark;
  return retention;
}

Result<Retention> read_retention(const std::string& journal_directory) {
  if (!has_archive(journal_directory)) return Retention{};
  const auto names = journal::DirectoryStorage::at(archive_path(journal_directory)).list();
  if (!names) return names.error();
  return find_retention(*names);
}

Result<void> mark_dropped(const std::string& journal_directory, Retention retention) {
  const uint64_t lsn = retention.dropped_lsn;
  CASBOOK_ASSERT(Position{lsn}.lsn() == lsn && retention.begins_ms >= 0);
  auto archive = journal::DirectoryStorage::at(archive_path(journal_directory));
  const auto names = archive.list();
  if (!names) return names.error();
  const uint64_t former_lsn = find_retention(*names).dropped_lsn;
  Result<void> done;
  // A date without its drop means nothing, so it comes first.
  if (lsn != 0 && lsn >= former_lsn && retention.begins_ms != 0) {
    done = create_mark(archive, name_begins_mark(retention));
    if (done) done = archive.sync_directory();
  }
  if (done && lsn > former_lsn) done = create_mark(archive, name_dropped_mark(lsn));
  if (!done) return done;
  // The former mark stays, because a concurrent listing may miss the new one.
  for (const std::string& name : *names) {
    const uint64_t marked = std::max(parse_dropped_mark(name), parse_begins_mark(name).dropped_lsn);
    if (marked != 0 && marked < former_lsn) (void)!archive.remove(name);
  }
  return archive.sync_directory();
}

Result<std::string> read_cold_path(const std::string& journal_directory) {
  const auto archive = journal::DirectoryStorage::at(archive_path(journal_directory));
  if (archive.lacks(kColdFile.name)) return std::string();
  const auto block = journal::read_block_of<ColdBlock>(archive, kColdFile);
  if (!block) return block.error();
  if (block->path_bytes > sizeof block->path) return journal::damaged_block(archive, kColdFile);
  return std::string(block->path, block->path_bytes);
}

Result<void> write_cold_path(const std::string& journal_directory, const std::string& path) {
  ColdBlock block{};
  if (path.size() > sizeof block.path)
    return base::bad_argument("journal.cold_directory: expected a shorter path");
  block.path_bytes = static_cast<uint32_t>(path.copy(block.path, path.size()));
  auto archive = journal::DirectoryStorage::at(archive_path(journal_directory));
  return journal::write_block_of(archive, kColdFile, block);
}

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

}  // namespace casbook::history
