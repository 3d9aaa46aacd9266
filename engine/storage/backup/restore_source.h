// The directory that a restore reads: a backup with a manifest, an older backup without one, or
// a journal, whose daemon may be running. add_journal() adds further journals to it.
#pragma once

#include "backup/history_reader.h"
#include "history/calendar.h"
#include "journal/directory_storage.h"
#include "journal/resize_note.h"

namespace casbook::backup {

struct RestoreSource;

// A state from which a replay can begin. The empty book has no name.
struct Start {
  std::string name;
  journal::CheckpointHeader header{};
  const RestoreSource* part = nullptr;        // that has its ID runs
  const journal::Storage* storage = nullptr;  // that has the checkpoint

  Position position() const { return {header.position}; }
};

struct RestoreSource {
  std::unique_ptr<journal::DirectoryStorage> storage;
  std::unique_ptr<journal::DirectoryStorage> archive_storage;
  std::unique_ptr<journal::File> lock;
  std::optional<Manifest> manifest;
  std::unique_ptr<HistoryReader> history;
  Position own_last;
  std::vector<std::unique_ptr<RestoreSource>> journals;
  // The rest describes this directory and those journals together.
  std::vector<Start> starts;  // The newest comes first.
  std::vector<journal::ResizeNote> notes;
  Position last;
  Result<void> end;            // An error says why there may be unreadable records after `last`.
  uint64_t promised_term = 0;  // The original may have used the terms up to this one.
  history::Retention retention;
  bool has_archive = false;
  bool is_journal = false;
  bool accepts_gaps = false;
  Warn warn;

  std::string directory() const { return storage->describe(); }
  // Compares a file with the manifest, if there is one. Errors: damaged.
  Result<void> check(const std::string& path) const;
  // Returns the error with a hint, or turns it into a warning if the operator accepts gaps.
  Result<void> tolerate(const Error& error) const;

  // Returns the journals, and then this directory.
  std::vector<const RestoreSource*> parts() const;
  // These three work as those of HistoryReader do, on all parts.
  Result<void> read(RecordCursor& cursor, const LaidOutSink& sink) const;
  std::optional<uint64_t> find_record_after(uint64_t lsn) const;
  ReadMark marks() const;
  // Returns what identifies the book, unless there is neither a checkpoint nor a record.
  std::optional<uint64_t> find_hash_seed() const;
};

// Reads only names and headers. If `path` is a checkpoint, the source ends there. It has a start.
// Errors: book_missing if it is not a finished backup or a journal; damaged; any disk error.
Result<std::unique_ptr<RestoreSource>> open_restore_source(const std::string& path,
                                                           bool accepts_gaps, const Warn& warn);
// Does the same for a directory that may have lost any of its files, and so may have no start.
Result<std::unique_ptr<RestoreSource>> open_remains(const std::string& path, bool accepts_gaps,
                                                    const Warn& warn);

// Extends the source of a restore by what is left of a journal of the same history.
// Adds the checkpoints and records in `path` to the source. Any of its files may be missing.
// Errors: bad_argument if it has another book, or if the two histories have parted; any disk error.
Result<void> add_journal(RestoreSource& source, const std::string& path);

// Returns the records up to `last_lsn` that no part of the source lists.
Result<std::vector<history::Range>> list_source_gaps(const RestoreSource& source,
                                                     uint64_t last_lsn);

// Finds where a time begins in the source of a restore, by the rule of history/calendar.h.
struct SourceCut {
  history::Cut cut;
  // Missing records between the two dated records at the cut, which may be on either side of it.
  std::optional<history::Range> gap{};
};

// Where records are missing, the time of a checkpoint stands in for them. Errors: damaged.
Result<SourceCut> find_source_cut(const RestoreSource& source, int64_t time_ms);

}  // namespace casbook::backup
