#include "backup/restore_source.h"

#include <algorithm>
#include <filesystem>

#include "backup/backup_lock.h"
#include "backup/book_restore.h"
#include "backup/file_copy.h"
#include "base/error.h"
#include "history/retention.h"
#include "journal/backup.h"
#include "journal/entry_reader.h"
#include "journal/state_file.h"

namespace casbook::backup {

namespace {

Result<void> read_source_manifest(RestoreSource& source) {
  auto manifest = read_manifest(*source.storage);
  if (!manifest) {
    if (manifest.error().code == Code::damaged) return source.tolerate(manifest.error());
    return manifest.error().code == Code::book_missing ? Result<void>() : manifest.error();
  }
  for (const auto& [path, file] : manifest->files) {
    // The restore decides about a lost run, because the archive may replace it.
    auto whole = run_in(path) ? Result<void>() : check_size(*source.storage, path, file);
    if (!whole)
      whole = source.tolerate(
          base::reword(whole.error(), "the backup is incomplete: " + whole.error().detail));
    if (!whole) return whole;
  }
  source.last = manifest->head.last;
  source.archive = manifest->head.archive;
  // What the backup had copied before a drop is restored too.
  const auto dropped = find_missing_records(manifest->files, {1, manifest->head.dropped_lsn});
  source.dropped_lsn = dropped.empty() ? 0 : dropped.back().last;
  source.manifest = std::move(*manifest);
  return {};
}

Result<void> list_source_checkpoints(RestoreSource& source) {
  const auto names = journal::list_all_checkpoints(*source.storage);
  if (!names) return names.error();
  std::vector<Error> faults;
  for (const std::string& name : *names) {
    if (source.manifest && !source.manifest->files.contains(name)) continue;
    source.last = std::max(source.last, *journal::any_checkpoint_position(name));
    const auto header = journal::read_checkpoint_header(*source.storage, name);
    if (header)
      source.starts.push_back({name, *header});
    else if (header.error().code != Code::book_missing)
      faults.push_back(header.error());
  }
  for (const Error& fault : faults) {
    if (fault.code == Code::format_newer ||
        (source.starts.empty() && !source.manifest && source.storage->lacks("state")))
      return fault;
    source.warn(fault.message());
  }
  return {};
}

// Raises `last` to the end of the segments.
Result<void> find_journal_end(RestoreSource& source) {
  const uint64_t journal_id = source.starts.empty() ? 0 : source.starts.front().header.journal_id;
  auto segments = journal::list_segments(*source.storage, journal_id, source.last.lsn() + 1);
  source.is_journal = !segments || !segments->empty();
  if (!segments) return segments.error();
  journal::EntryReader reader(*source.storage, std::move(*segments));
  for (;;) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) return journal::expect_no_installation(*source.storage);
    const journal::EntryHeader& header = (*entry)->header;
    if (header.count != 0)
      source.last =
          std::max(source.last, Position::of(header.term, header.first_lsn + header.count - 1));
  }
}

// Raises `last` to the end of the archive files that continue the newest checkpoint.
Result<void> find_archive_end(RestoreSource& source) {
  const auto stored = past::Stored::open(source.directory(), source.last);
  if (!stored) return stored.error();
  for (const past::Stretch& stretch : (*stored)->files())
    if (stretch.range.has(source.last.lsn() + 1)) source.last = stretch.file->last;
  return {};
}

Result<void> inspect_without_manifest(RestoreSource& source, bool is_one_file) {
  const auto retention = past::read_retention(source.directory());
  if (!retention) return retention.error();
  source.dropped_lsn = retention->dropped_lsn;
  source.archive = read_archive_state(source.directory());
  const auto is_marked = [](const Start& start) {
    return start.header.reserved_time == kManifestMagic;
  };
  if (std::ranges::none_of(source.starts, is_marked) || source.storage->has("state")) {
    source.end = find_journal_end(source);
    // A reader that overtakes a running daemon can take the entry being written for damage.
    if (!source.end) source.end = find_journal_end(source);
    return {};
  }
  // Scripts for release 0.1 ship only the checkpoint, and name it.
  if (is_one_file && source.storage->lacks(kLockName)) {
    source.warn("the checkpoint was taken out of its backup, so the history may be missing");
    return {};
  }
  auto accepted = source.tolerate(
      base::error_of(Code::book_missing,
                     source.directory() +
                         " has no valid manifest, so the backup or its transfer was interrupted"));
  return accepted ? find_archive_end(source) : accepted;
}

// A history that begins with the first record needs no checkpoint.
Result<void> add_empty_book(RestoreSource& source) {
  journal::CheckpointHeader header{.journal_id = 1};
  if (!source.starts.empty()) {
    header.shape = source.starts.front().header.shape;
  } else if (source.manifest) {
    header.shape = source.manifest->head.shape;
  } else {
    const auto segments = journal::list_segments(*source.storage, 0);
    if (!segments) return segments.error();
    if (segments->empty()) return {};
    header.shape = segments->front().header.shape;
  }
  const auto first = source.history->find(commit::kFirstLsn);
  if (!first) return source.starts.empty() ? first.error() : Result<void>();
  if (!*first || (*first)->fault || !(*first)->range.has(commit::kFirstLsn)) return {};
  header.shape.header = (*first)->layout;
  source.starts.push_back({{}, header});
  return {};
}

Result<void> read_source_notes(RestoreSource& source) {
  auto notes = journal::list_resize_notes(*source.storage);
  if (!notes) return notes.error();
  for (const journal::ResizeNote& note : *notes)
    if (!source.manifest || source.manifest->files.contains(note.name()))
      source.notes.push_back(note);
  return {};
}

void end_at_checkpoint(RestoreSource& source, const std::string& name) {
  std::erase_if(source.starts, [&](const Start& start) { return start.name != name; });
  if (source.starts.empty()) return;
  const Start& start = source.starts.front();
  if (start.position() < source.last)
    source.warn(source.directory() +
                " has records after this checkpoint, which the restored book lacks even if they "
                "were durable. To keep them, restore the directory");
  source.last = start.position();
  source.end = {};
  source.notes.resize(journal::count_notes_before(source.notes, start.header));
}

}  // namespace

Result<void> RestoreSource::check(const std::string& path) const {
  return manifest ? check_content(*storage, path, manifest->files.at(path)) : Result<void>();
}

Result<void> RestoreSource::tolerate(const Error& error) const {
  if (!accepts_gaps)
    return base::reword(
        error,
        error.detail +
            ". If there is no better copy, `casbook restore --accept-gaps` restores what is left");
  warn(error.detail);
  return {};
}

Result<std::unique_ptr<RestoreSource>> open_restore_source(const std::string& path,
                                                           bool accepts_gaps, const Warn& warn) {
  auto storage = journal::DirectoryStorage::observe(path);
  const std::string name = std::filesystem::path(path).filename();
  const bool is_one_file = !storage && journal::any_checkpoint_position(name);
  if (is_one_file)
    storage = journal::DirectoryStorage::observe(std::filesystem::absolute(path).parent_path());
  if (!storage) return storage.error();
  if (is_one_file && (*storage)->lacks(name))
    return base::bad_argument("BACKUP: " + path + " does not exist");
  auto source = std::make_unique<RestoreSource>();
  source->storage = std::move(*storage);
  source->accepts_gaps = accepts_gaps;
  source->warn = warn;
  source->lock = lock_for_reading(*source->storage);
  auto done = expect_no_unfinished_restore(*source->storage);
  if (done) done = read_source_manifest(*source);
  if (done) done = list_source_checkpoints(*source);
  if (done && !source->manifest) done = inspect_without_manifest(*source, is_one_file);
  source->history = std::make_unique<HistoryReader>(
      source->directory(), source->last, source->manifest ? &source->manifest->files : nullptr);
  if (done) done = add_empty_book(*source);
  if (done) done = read_source_notes(*source);
  if (!done) return done.error();
  const auto state = journal::read_state(*source->storage);
  source->promised_term = state ? state->reserved_term
                                : std::min<uint64_t>(source->last.term() + kTermStarts, kTermMax);
  if (is_one_file) end_at_checkpoint(*source, name);
  if (!source->starts.empty()) return source;
  return base::error_of(Code::book_missing, source->directory() +
                                                ": the directory contains no checkpoint. It is not "
                                                "a backup, or the backup was interrupted");
}

}  // namespace casbook::backup
