#include "backup/restore_source.h"

#include <algorithm>
#include <filesystem>

#include "backup/backup_lock.h"
#include "backup/book_restore.h"
#include "backup/file_copy.h"
#include "base/error.h"
#include "history/retention.h"
#include "journal/backup.h"
#include "journal/entry_mending.h"
#include "journal/entry_reader.h"
#include "journal/lost_segments.h"
#include "journal/lost_tail.h"
#include "journal/state_file.h"

namespace casbook::backup {

namespace {

enum class SourceKind { directory, one_file, remains };

// A copy of a following backup may lack the files of its newest manifest.
Result<Manifest> choose_manifest(const RestoreSource& source) {
  auto manifest = read_manifest(*source.storage);
  const auto whole = manifest ? check_sizes(*source.storage, manifest->files) : manifest.error();
  if (whole || (whole.error().code != Code::damaged && whole.error().code != Code::book_missing))
    return manifest;
  auto earlier = find_whole_manifest(*source.storage);
  if (!earlier) return manifest;
  const uint64_t lsn = earlier->head.last.lsn();
  if (!manifest || lsn < manifest->head.last.lsn())
    source.warn(whole.error().detail + ". An earlier state of the backup is whole, but lacks " +
                (manifest ? describe_records({lsn + 1, manifest->head.last.lsn()})
                          : "any records after LSN " + std::to_string(lsn)));
  return std::move(*earlier);
}

Result<void> read_source_manifest(RestoreSource& source) {
  auto manifest = choose_manifest(source);
  if (!manifest) {
    if (manifest.error().code == Code::damaged) return source.tolerate(manifest.error());
    return manifest.error().code == Code::book_missing ? Result<void>() : manifest.error();
  }
  for (const auto& [path, file] : manifest->files) {
    // The restore decides about a lost run, because the archive may replace it.
    auto whole = run_in(path) ? Result<void>() : check_size(*source.storage, path, file);
    if (!whole && path.starts_with(kSavedConfigPrefix))
      source.warn(whole.error().detail);
    else if (!whole)
      whole = source.tolerate(
          base::reword(whole.error(), "the backup is incomplete: " + whole.error().detail));
    if (!whole && !path.starts_with(kSavedConfigPrefix)) return whole;
  }
  source.last = manifest->head.last;
  source.has_archive = manifest->head.has_archive != 0;
  // What the backup had copied before a drop is restored too.
  const auto dropped = find_missing_records(manifest->files, {1, manifest->head.dropped_lsn});
  source.retention.dropped_lsn = dropped.empty() ? 0 : dropped.back().last;
  if (source.retention.dropped_lsn == manifest->head.dropped_lsn)
    source.retention.begins_ms = manifest->tail.begins_ms;
  source.manifest = std::move(*manifest);
  return {};
}

Result<void> list_source_checkpoints(RestoreSource& source, SourceKind kind) {
  const auto names = journal::list_all_checkpoints(*source.storage);
  if (!names) return names.error();
  std::vector<Error> faults;
  for (const std::string& name : *names) {
    if (source.manifest && !source.manifest->files.contains(name)) continue;
    source.last = std::max(source.last, *journal::any_checkpoint_position(name));
    const auto header = journal::read_checkpoint_header(*source.storage, name);
    if (header)
      source.starts.push_back({name, *header, &source, source.storage.get()});
    else if (header.error().code != Code::book_missing)
      faults.push_back(header.error());
  }
  for (const Error& fault : faults) {
    if (fault.code == Code::format_newer ||
        (source.starts.empty() && !source.manifest && source.storage->lacks("state") &&
         kind != SourceKind::remains))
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

// Raises `last` to the last record that can be read, even after damage or a gap.
Result<void> find_surviving_end(RestoreSource& source) {
  constexpr Position kNoEnd{UINT64_MAX - 1};
  const auto stored = history::StoredRecords::open(source.directory(), kNoEnd);
  if (!stored) return stored.error();
  for (const history::Extent& extent : (*stored)->files())
    source.last = std::max(source.last, extent.file->last);
  HistoryReader reader(source.directory(), kNoEnd, nullptr);
  for (std::optional next = source.last.lsn() + 1; next;) {
    RecordCursor cursor{{*next, kNoEnd.lsn()}};
    source.end = reader.read_on(cursor, [&](std::span<const uint64_t> record, const auto*) {
      source.last = history::position_in(record);
      return true;
    });
    next = reader.find_record_after(cursor.rest.first);
  }
  return source.end ? journal::expect_no_installation(*source.storage) : Result<void>();
}

// Raises `last` to the end of the archive files that continue the newest checkpoint.
Result<void> find_archive_end(RestoreSource& source) {
  const auto stored = history::StoredRecords::open(source.directory(), source.last);
  if (!stored) return stored.error();
  for (const history::Extent& extent : (*stored)->files())
    if (extent.range.has(source.last.lsn() + 1)) source.last = extent.file->last;
  return {};
}

Result<void> inspect_without_manifest(RestoreSource& source, SourceKind kind) {
  const auto retention = history::read_retention(source.directory());
  if (!retention) return retention.error();
  source.retention = *retention;
  source.has_archive = history::has_archive(source.directory());
  const auto is_marked = [](const Start& start) {
    return start.header.reserved_time == kManifestMagic;
  };
  if (std::ranges::none_of(source.starts, is_marked) || source.storage->has("state")) {
    source.end = find_journal_end(source);
    // A reader that overtakes a running daemon can take the entry being written for damage.
    if (!source.end) source.end = find_journal_end(source);
    const bool is_damaged = !source.end && journal::is_damage(source.end.error().code);
    if (kind != SourceKind::remains)
      return is_damaged ? find_surviving_end(source) : Result<void>();
    auto found = find_surviving_end(source);
    if (source.end) source.end = journal::expect_segments(*source.storage);
    return found;
  }
  // A backup script may ship only the checkpoint, and name it.
  if (kind == SourceKind::one_file && source.storage->lacks(kLockName)) {
    source.warn("the checkpoint was taken out of its backup, so the history may be missing");
    return {};
  }
  auto accepted = source.tolerate(
      base::error_of(Code::book_missing,
                     source.directory() +
                         " has no valid manifest, so the backup or its transfer was interrupted"));
  return accepted ? find_archive_end(source) : accepted;
}

// A beginning that cannot be read only limits how far back a restore reaches.
void add_beginnings(RestoreSource& source) {
  const auto names = history::list_beginnings(source.directory());
  if (!names) return;
  source.archive_storage = std::make_unique<journal::DirectoryStorage>(
      journal::DirectoryStorage::at(history::archive_path(source.directory())));
  for (const std::string& name : *names)
    if (const auto header = journal::read_checkpoint_header(*source.archive_storage, name))
      source.starts.push_back({name, *header, &source, source.archive_storage.get()});
  std::ranges::stable_sort(source.starts, std::greater(), &Start::position);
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
  source.starts.push_back({{}, header, &source, source.storage.get()});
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
  source.last = source.own_last = start.position();
  source.end = {};
  source.notes.resize(journal::count_notes_before(source.notes, start.header));
}

Result<std::unique_ptr<RestoreSource>> inspect_source(
    std::unique_ptr<journal::DirectoryStorage> storage, SourceKind kind, bool accepts_gaps,
    const Warn& warn) {
  auto source = std::make_unique<RestoreSource>();
  source->storage = std::move(storage);
  source->accepts_gaps = accepts_gaps;
  source->warn = warn;
  source->lock = lock_for_reading(*source->storage);
  auto done = expect_no_unfinished_restore(*source->storage);
  if (done) done = read_source_manifest(*source);
  if (done) done = list_source_checkpoints(*source, kind);
  // A running daemon raises it, so it is read before the end.
  const Position durable = journal::read_own_witness(*source->storage).durable;
  if (done && !source->manifest) done = inspect_without_manifest(*source, kind);
  if (source->end && source->last.lsn() < durable.lsn())
    source->end = journal::describe_lost_tail(*source->storage, source->last.lsn(), durable);
  if (done && !source->manifest && kind != SourceKind::one_file) add_beginnings(*source);
  source->own_last = source->last;
  source->history = std::make_unique<HistoryReader>(
      source->directory(), source->last, source->manifest ? &source->manifest->files : nullptr);
  if (done)
    if (auto added = add_empty_book(*source); kind != SourceKind::remains) done = added;
  if (done) done = read_source_notes(*source);
  if (!done) return done.error();
  const auto state = journal::read_state(*source->storage);
  source->promised_term = state ? state->reserved_term
                                : std::min<uint64_t>(source->last.term() + kTermStarts, kTermMax);
  return source;
}

}  // namespace

std::vector<const RestoreSource*> RestoreSource::parts() const {
  std::vector<const RestoreSource*> all;
  all.reserve(journals.size() + 1);
  for (const auto& journal : journals) all.push_back(journal.get());
  all.push_back(this);
  return all;
}

Result<void> RestoreSource::read(RecordCursor& cursor, const LaidOutSink& sink) const {
  // Progress: each further round follows a record.
  for (;;) {
    const uint64_t lsn = cursor.rest.first;
    Result<void> done;
    for (const RestoreSource* const part : parts())
      if (auto read = part->history->read_on(cursor, sink); done) done = std::move(read);
    if (cursor.is_stopped || cursor.rest.is_empty()) return {};
    if (cursor.rest.first == lsn || journals.empty()) return done;
  }
}

std::optional<uint64_t> RestoreSource::find_record_after(uint64_t lsn) const {
  std::optional<uint64_t> first;
  for (const RestoreSource* const part : parts())
    if (const auto next = part->history->find_record_after(lsn); next && (!first || next < first))
      first = next;
  return first;
}

ReadMark RestoreSource::marks() const {
  return [this](uint64_t lsn) {
    std::optional<RecordMark> mark;
    for (const RestoreSource* const part : parts())
      if (!mark) mark = part->history->read_mark(lsn);
    return mark;
  };
}

std::optional<uint64_t> RestoreSource::find_hash_seed() const {
  if (!starts.empty()) return starts.front().header.shape.header.geometry.hash_seed;
  std::optional<uint64_t> seed;
  RecordCursor cursor{{last.lsn(), last.lsn()}};
  (void)!read(cursor, [&](auto, const arena::FixedHeader* layout) {
    if (layout) seed = layout->geometry.hash_seed;
    return true;
  });
  return seed;
}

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
  auto source = inspect_source(std::move(*storage),
                               is_one_file ? SourceKind::one_file : SourceKind::directory,
                               accepts_gaps, warn);
  if (!source) return source;
  if (is_one_file) end_at_checkpoint(**source, name);
  if (!(*source)->starts.empty()) return source;
  return base::error_of(Code::book_missing, (*source)->directory() +
                                                ": the directory contains no checkpoint. It is not "
                                                "a backup, or the backup was interrupted");
}

Result<std::unique_ptr<RestoreSource>> open_remains(const std::string& path, bool accepts_gaps,
                                                    const Warn& warn) {
  auto storage = journal::DirectoryStorage::observe(path);
  if (!storage) return storage.error();
  return inspect_source(std::move(*storage), SourceKind::remains, accepts_gaps, warn);
}

}  // namespace casbook::backup
