// The directory that a restore reads: a backup with a manifest, a backup of an earlier release, or
// a journal, whose daemon may be running.
#pragma once

#include "backup/history_reader.h"
#include "journal/directory_storage.h"
#include "journal/resize_note.h"

namespace casbook::backup {

// A state from which a replay can begin. The empty book has no name.
struct Start {
  std::string name;
  journal::CheckpointHeader header{};

  Position position() const { return {header.position}; }
};

struct RestoreSource {
  std::unique_ptr<journal::DirectoryStorage> storage;
  std::unique_ptr<journal::File> lock;
  std::optional<Manifest> manifest;
  std::unique_ptr<HistoryReader> history;
  std::vector<Start> starts;  // There is at least one, and the newest comes first.
  std::vector<journal::ResizeNote> notes;
  Position last;
  Result<void> end;            // An error says why there may be unreadable records after `last`.
  uint64_t promised_term = 0;  // The original may have used the terms up to this one.
  uint64_t dropped_lsn = 0;
  ArchiveState archive = ArchiveState::none;
  bool is_journal = false;
  bool accepts_gaps = false;
  Warn warn;

  std::string directory() const { return storage->describe(); }
  // Compares a file with the manifest, if there is one. Errors: damaged.
  Result<void> check(const std::string& path) const;
  // Returns the error with a hint, or turns it into a warning if the operator accepts gaps.
  Result<void> tolerate(const Error& error) const;
};

// Reads only names and headers. If `path` is a checkpoint, the source ends there.
// Errors: book_missing if it is not a finished backup or a journal; damaged; any disk error.
Result<std::unique_ptr<RestoreSource>> open_restore_source(const std::string& path,
                                                           bool accepts_gaps, const Warn& warn);

}  // namespace casbook::backup
