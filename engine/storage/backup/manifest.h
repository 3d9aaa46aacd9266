// The manifest of a backup names all of its files, and is replaced atomically after they are
// synced. A file that it does not name is not part of the backup. journal/FORMAT.md has the bytes.
#pragma once

#include <functional>
#include <map>

#include "backup/fork_point.h"
#include "book/spill/run_format.h"
#include "history/selection.h"
#include "journal/checkpoint.h"

namespace casbook::backup {

using Warn = std::function<void(const std::string&)>;

constexpr const char* kManifestName = "manifest";
constexpr const char* kEarlierManifestPrefix = "manifest-";
// The daemon keeps a copy of its configuration in the journal. A backup names it by its checksum.
constexpr const char* kConfigCopyName = "config.toml";
constexpr const char* kSavedConfigPrefix = "config-";
// A backup's checkpoints have this number in `reserved_time`, so a backup that lacks its manifest
// cannot pass for the older kind, which has none.
constexpr uint64_t kManifestMagic = 0x464d4b4f4f4243;  // "CBOOKMF"
constexpr const char* kArchiveFolder = "archive/";
constexpr const char* kRunsFolder = "ids/";

struct ListedFile {
  uint64_t bytes = 0;
  uint64_t checksum = 0;
  // An ID run belongs to the checkpoints from the first of these positions to the second.
  Position first_checkpoint{};
  Position last_checkpoint{};
  // An archive file that may be merged has the size of its records here, and a digest of its
  // layout.
  uint64_t merge_bytes = 0;
  uint64_t layout_digest = 0;

  bool belongs_to(Position checkpoint) const {
    return first_checkpoint <= checkpoint && checkpoint <= last_checkpoint;
  }
  bool operator==(const ListedFile&) const = default;
};
// The keys are paths within the backup.
using FileList = std::map<std::string, ListedFile>;

struct ManifestHead {
  uint64_t magic = kManifestMagic;
  uint32_t format = 1;
  uint32_t has_archive = 0;  // It is 0 if the archive is left out, or if the book has none.
  uint64_t file_count = 0;
  uint64_t incarnation = 0;
  Position last{};
  int64_t written_ms = 0;
  uint64_t dropped_lsn = 0;
  uint64_t is_partial = 0;  // It is 1 if the book had history that could not be read.
  journal::BookShape shape{};
};
static_assert(offsetof(ManifestHead, shape) == 64 && sizeof(ManifestHead) == 576);
static_assert(std::has_unique_object_representations_v<ManifestHead>);

// Follows the entries. An older manifest has zeros there.
struct ManifestTail {
  RecordMark witness{};   // the last dated record up to `last`, if it is known
  int64_t begins_ms = 0;  // as in history::Retention
  // It is 1 if each addition was compared with the backup, so that it cannot join two histories.
  uint64_t is_one_history = 0;

  bool operator==(const ManifestTail&) const = default;
};
static_assert(sizeof(ManifestTail) == 40 && std::has_unique_object_representations_v<ManifestTail>);

struct Manifest {
  ManifestHead head;
  FileList files;
  ManifestTail tail{};
};

// Errors: book_missing, damaged, format_newer, any disk error.
Result<Manifest> read_manifest(const journal::Storage& backup,
                               const std::string& name = kManifestName);
Result<void> write_manifest(journal::Storage& backup, const Manifest& manifest,
                            const std::string& name = kManifestName);

// Each returns nothing for the path of another kind of file.
std::optional<history::Range> records_in(const std::string& path);
std::optional<book::SpillRange> run_in(const std::string& path);
// These three return their results in ascending order.
std::vector<Position> checkpoints_in(const FileList& files);
std::vector<book::SpillRange> runs_of(const FileList& files, Position checkpoint);
std::vector<history::Range> find_missing_records(const FileList& files, history::Range wanted);

}  // namespace casbook::backup
