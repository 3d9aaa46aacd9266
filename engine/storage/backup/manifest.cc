#include "backup/manifest.h"

#include <cstring>

#include "backup/file_copy.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/archive_file.h"
#include "spill/run_directory.h"

namespace casbook::backup {

namespace {

constexpr uint64_t kManifestBytesMax = 256 << 20;  // This is enough for two million files.

struct ManifestEntry {
  char path[64] = {};
  ListedFile file{};
};
static_assert(sizeof(ManifestEntry) == 112 &&
              std::has_unique_object_representations_v<ManifestEntry>);

bool stays_within_backup(const std::string& path) {
  return records_in(path) || run_in(path) || (!path.empty() && path.find('/') == path.npos);
}

uint64_t sum_manifest(const std::string& bytes) {
  return base::hash_bytes(bytes.data(), bytes.size() - sizeof(uint64_t), kManifestMagic);
}

}  // namespace

Result<Manifest> read_manifest(const journal::Storage& backup, const std::string& name) {
  const auto file = backup.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  const std::string where = backup.describe() + "/" + name;
  Error damaged = base::error_of(Code::damaged, where + " is damaged");
  if ((*file)->bytes() < journal::kBlockBytes || (*file)->bytes() > kManifestBytesMax)
    return damaged;
  std::string bytes((*file)->bytes(), '\0');
  if (auto read = (*file)->read(0, std::as_writable_bytes(std::span(bytes))); !read)
    return read.error();
  Manifest manifest;
  ManifestHead& head = manifest.head;
  uint64_t checksum = 0;
  std::memcpy(&head, bytes.data(), sizeof head);
  std::memcpy(&checksum, &bytes[bytes.size() - sizeof checksum], sizeof checksum);
  if (head.magic != kManifestMagic || checksum != sum_manifest(bytes)) return damaged;
  if (head.format != ManifestHead{}.format) return base::error_of(Code::format_newer, where);
  if (head.file_count > (bytes.size() - sizeof head) / sizeof(ManifestEntry)) return damaged;
  for (uint64_t i = 0; i < head.file_count; ++i) {
    ManifestEntry entry;
    std::memcpy(&entry, &bytes[sizeof head + i * sizeof entry], sizeof entry);
    const std::string path(entry.path, strnlen(entry.path, sizeof entry.path));
    if (!stays_within_backup(path) || !manifest.files.emplace(path, entry.file).second)
      return damaged;
  }
  const size_t tail_offset = sizeof head + head.file_count * sizeof(ManifestEntry);
  if (tail_offset + sizeof manifest.tail + sizeof checksum <= bytes.size())
    std::memcpy(&manifest.tail, &bytes[tail_offset], sizeof manifest.tail);
  return manifest;
}

Result<void> write_manifest(journal::Storage& backup, const Manifest& manifest,
                            const std::string& name) {
  ManifestHead head = manifest.head;
  head.file_count = manifest.files.size();
  std::string bytes(reinterpret_cast<const char*>(&head), sizeof head);
  for (const auto& [path, file] : manifest.files) {
    ManifestEntry entry{.file = file};
    CASBOOK_ASSERT(path.size() <= sizeof entry.path && stays_within_backup(path));
    path.copy(entry.path, sizeof entry.path);
    bytes.append(reinterpret_cast<const char*>(&entry), sizeof entry);
  }
  bytes.append(reinterpret_cast<const char*>(&manifest.tail), sizeof manifest.tail);
  bytes.resize(journal::round_up_to_block(bytes.size() + sizeof(uint64_t)));
  const uint64_t checksum = sum_manifest(bytes);
  std::memcpy(&bytes[bytes.size() - sizeof checksum], &checksum, sizeof checksum);
  if (const auto written = write_file(backup, name, bytes); !written) return written.error();
  return backup.sync_directory();
}

std::optional<history::Range> records_in(const std::string& path) {
  if (!path.starts_with(kArchiveFolder)) return std::nullopt;
  const auto bounds = history::parse_archive_name(path.substr(std::strlen(kArchiveFolder)));
  if (!bounds) return std::nullopt;
  return history::Range{bounds->first.lsn(), bounds->last.lsn()};
}

std::optional<book::SpillRange> run_in(const std::string& path) {
  if (!path.starts_with(kRunsFolder)) return std::nullopt;
  return book::SpillRange::parse(path.substr(std::strlen(kRunsFolder)));
}

std::vector<Position> checkpoints_in(const FileList& files) {
  std::vector<Position> positions;
  for (const auto& [path, file] : files)
    if (const auto position = journal::checkpoint_position(path)) positions.push_back(*position);
  return positions;
}

std::vector<book::SpillRange> runs_of(const FileList& files, Position checkpoint) {
  std::vector<book::SpillRange> ranges;
  for (const auto& [path, file] : files)
    if (const auto range = run_in(path); range && file.belongs_to(checkpoint))
      ranges.push_back(*range);
  return spill::choose_chain(ranges);
}

std::vector<history::Range> find_missing_records(const FileList& files, history::Range wanted) {
  std::vector<history::Range> gaps;
  for (const auto& [path, file] : files) {
    const auto records = records_in(path);
    if (!records || records->first > wanted.last) continue;
    if (records->first > wanted.first) gaps.push_back({wanted.first, records->first - 1});
    wanted.first = std::max(wanted.first, records->last + 1);
  }
  if (!wanted.is_empty()) gaps.push_back(wanted);
  return gaps;
}

}  // namespace casbook::backup
