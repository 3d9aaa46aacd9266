#include "backup/book_restore.h"

#include <algorithm>
#include <filesystem>

#include "backup/backup_lock.h"
#include "backup/file_copy.h"
#include "backup/history_copy.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/incarnation_text.h"
#include "base/random_word.h"
#include "history/archive.h"
#include "history/retention.h"
#include "journal/backup.h"
#include "journal/entry_mending.h"
#include "journal/installation.h"
#include "journal/readers.h"
#include "log/incarnations.h"
#include "spill/id_merge.h"
#include "spill/run_directory.h"

namespace casbook::backup {

namespace {

constexpr const char* kRestoreMark = "restoring";
// The operator had put archive files or runs there, so the next restore must not clear them.
constexpr const char* kSharedMark = "restoring.shared";

// Returns the files in the folders `archive` and `ids`.
Result<FileList> list_folders(const journal::DirectoryStorage& directory) {
  FileList files;
  for (const std::string folder : {kArchiveFolder, kRunsFolder}) {
    if (directory.lacks(folder)) continue;
    const auto names = journal::DirectoryStorage::at(directory.describe() + "/" + folder).list();
    if (!names) return names.error();
    for (const std::string& name : *names) files[folder + name] = {};
  }
  return files;
}

Result<void> write_restore_mark(journal::Storage& storage, const char* name) {
  const auto mark = storage.create(name);
  return mark || mark.error().code == Code::book_exists ? storage.sync_directory() : mark.error();
}

Result<std::unique_ptr<journal::DirectoryStorage>> open_marked(
    const std::string& path, std::optional<journal::Owner> owner) {
  auto done = journal::make_directory_for(path, owner);
  if (const auto found = journal::find_owner(path); done && !owner && found && found->user == 0)
    done = journal::make_directory_for(path, journal::find_service_user_as_root());
  if (!done) return done.error();
  auto storage = journal::DirectoryStorage::open(path);
  if (!storage) return storage;
  journal::DirectoryStorage& directory = **storage;
  if (directory.has(kManifestName) || directory.has(kLockName))
    return base::error_of(Code::book_exists, path + " contains a backup. Choose a new directory");
  if (!directory.has(kRestoreMark) || !directory.lacks("state")) {
    const auto present = list_folders(directory);
    done = present ? journal::expect_no_journal(directory) : present.error();
    if (done && !present->empty()) done = write_restore_mark(directory, kSharedMark);
  }
  if (done) done = write_restore_mark(directory, kRestoreMark);
  if (!done) return done.error();
  return storage;
}

Result<void> expect_as_listed(const RestoreSource& from, const std::string& path,
                              const ListedFile& copy) {
  if (!from.manifest) return {};
  const auto listed = from.manifest->files.find(path);
  return listed == from.manifest->files.end() || listed->second.checksum == copy.checksum
             ? Result<void>()
             : from.check(path);
}

Result<spill::OpenChain> open_runs_of(const RestoreSource& from, const Start& start) {
  const std::string directory = book::id_runs_path(from.directory());
  if (!from.manifest) return spill::open_chain(directory);
  spill::OpenChain chain;
  for (const book::SpillRange& range : runs_of(from.manifest->files, start.position())) {
    const auto sound = from.check(kRunsFolder + range.name());
    auto run = sound ? book::RunReader::open(directory, range) : sound.error();
    if (run)
      chain.runs.push_back(std::move(*run));
    else if (chain.first_error)
      chain.first_error = run.error();
  }
  return chain;
}

// Returns null if the history has no other place.
Result<std::unique_ptr<journal::DirectoryStorage>> make_cold_directory(
    const RestoreSource& from, const HistoryDirectories& places, const std::string& to) {
  if (places.cold_directory.empty()) return std::unique_ptr<journal::DirectoryStorage>();
  if (!journal::DirectoryStorage::at(places.cold_directory).has(".")) {
    from.warn("journal.cold_directory is missing, so all history goes to the journal's disk");
    return std::unique_ptr<journal::DirectoryStorage>();
  }
  const std::string path = (std::filesystem::path(places.cold_directory) /
                            (kRestoredPrefix + base::format_incarnation(base::random_word())))
                               .lexically_normal();
  auto done = history::write_cold_path(to, path);
  if (done)
    done =
        journal::make_directory_for(path, geteuid() == 0 ? journal::find_owner(to) : std::nullopt);
  if (done) done = journal::restrict_directory(path, journal::find_readers(to));
  if (!done) return done.error();
  return journal::DirectoryStorage::open(path);
}

// Returns false if no checkpoint at that record is intact.
Result<bool> restore_beginning(const RestoreSource& from, uint64_t lsn, const std::string& to) {
  for (const Start& start : from.starts) {
    if (start.name.empty() || start.position().lsn() != lsn) continue;
    auto archive = journal::DirectoryStorage::at(history::archive_path(to));
    const auto file = start.storage->open(start.name, journal::Storage::Access::read);
    journal::CheckpointInfo info;
    const auto copied =
        file ? copy_checkpoint(**file, start.position(), archive, info) : file.error();
    if (copied) {
      const auto synced = archive.sync_directory();
      return synced ? Result(true) : synced.error();
    }
    if (!journal::is_damage(copied.error().code)) return copied.error();
    from.warn(copied.error().detail + ". A later restore will not reach back to that checkpoint");
  }
  return false;
}

history::Retention find_last_drop(const RestoreSource& from) {
  history::Retention last = from.retention;
  for (const RestoreSource* const part : from.parts()) {
    const auto& manifest = part->manifest;
    const history::Retention drop =
        manifest ? history::Retention{manifest->head.dropped_lsn, manifest->tail.begins_ms}
                 : part->retention;
    if (drop.dropped_lsn > last.dropped_lsn) last = drop;
  }
  return last;
}

// A backup may reach further back than the book did. If that part is damaged, the restored history
// begins where the book's did. Returns that place. Precondition: `to` has an archive with `files`.
Result<history::Retention> restore_drop(const RestoreSource& from, const FileList& files,
                                        uint64_t last_lsn, const std::string& to) {
  history::Retention drop =
      from.retention.dropped_lsn <= last_lsn ? from.retention : history::Retention{last_lsn};
  const history::Retention last = find_last_drop(from);
  auto has_start = drop.dropped_lsn == 0 ? true : restore_beginning(from, drop.dropped_lsn, to);
  if (has_start && drop.dropped_lsn < last.dropped_lsn && last.dropped_lsn <= last_lsn &&
      (!*has_start ||
       !find_missing_records(files, {drop.dropped_lsn + 1, last.dropped_lsn}).empty())) {
    drop = last;
    has_start = restore_beginning(from, drop.dropped_lsn, to);
  }
  if (!has_start) return has_start.error();
  if (drop.dropped_lsn != 0)
    if (auto marked = history::mark_dropped(to, drop); !marked) return marked.error();
  return drop;
}

Result<void> restore_records(const RestoreSource& from, history::Range wanted,
                             const HistoryDirectories& places, const std::string& to,
                             FileList& files) {
  const auto cold = make_cold_directory(from, places, to);
  if (!cold) return cold.error();
  HistoryCopy copy(to, files);
  for (const RestoreSource* const part : from.parts()) {
    const FileList former = files;
    std::error_code unknown;
    const bool is_replaced =
        std::filesystem::equivalent(part->directory(), places.replaced_journal, unknown);
    copy.place_files({cold->get(), places.cold_before_ms, is_replaced});
    if (auto filled = copy.fill(*part->history, wanted); !filled) return filled;
    for (const auto& [path, file] : files)
      if (auto same = former.contains(path) ? Result<void>() : expect_as_listed(*part, path, file);
          !same)
        if (auto accepted = from.tolerate(same.error()); !accepted) return accepted;
  }
  for (const auto& journal : from.journals)
    if (auto saved = copy.salvage(*journal->history, wanted); !saved) return saved;
  if (copy.damage() || (!from.journals.empty() && find_missing_records(files, wanted).empty()))
    return {};
  if (from.has_archive || from.manifest) return from.tolerate(copy.damage().error());
  from.warn("the history in " + from.directory() +
            " was not copied: " + copy.damage().error().message());
  return {};
}

}  // namespace

Result<void> expect_no_unfinished_restore(const journal::Storage& journal) {
  const auto names = journal.list();
  if (!names) return names.error();
  if (std::ranges::count(*names, kRestoreMark) == 0 || std::ranges::count(*names, "state") != 0)
    return {};
  return base::error_of(Code::damaged, "a restore into " + journal.describe() +
                                           " has not finished. Run `casbook restore` again");
}

Result<std::unique_ptr<journal::DirectoryStorage>> begin_restore(
    const std::string& path, std::optional<journal::Owner> owner) {
  if (path.empty()) return base::bad_argument("--dir: expected a path");
  auto absolute = std::filesystem::absolute(path);
  if (!absolute.has_filename()) absolute = absolute.parent_path();
  auto parent = journal::DirectoryStorage::at(absolute.parent_path());
  // A new directory appears with its mark, because a daemon would begin a book in an empty one.
  if (const std::string name = absolute.filename(); parent.lacks(name)) {
    const std::string hidden = "." + name + ".new";
    if (const auto marked = open_marked(absolute.parent_path() / hidden, owner); !marked)
      return base::reword(marked.error(), "cannot create " + path + ": " + marked.error().detail);
    if (auto named = parent.rename(hidden, name); !named) return named.error();
  }
  return open_marked(absolute, owner);
}

Result<void> clear_earlier_restore(journal::DirectoryStorage& journal) {
  // Another restore may have finished before the caller got the lock.
  if (!journal.lacks("state")) return journal::expect_no_journal(journal);
  if (auto discarded = journal::discard_copy(journal); !discarded) return discarded;
  const auto present = list_folders(journal);
  if (!present) return present.error();
  if (!journal.lacks(kSharedMark)) return remove_unlisted(journal, *present);
  // The archive also has marks, which the next source may not want.
  for (const auto& [path, file] : *present)
    if (!records_in(path) && !run_in(path))
      if (auto removed = journal.remove(path); !removed) return removed;
  if (auto removed = remove_unlisted(journal, {}); !removed) return removed;
  // A folder that is a link or a mount point stays.
  if (!present->empty()) (void)!journal.remove_directory("archive");
  return {};
}

void end_restore(journal::Storage& journal) {
  // Beside `state`, a mark that stays means nothing.
  (void)!journal.remove(kRestoreMark);
  (void)!journal.remove(kSharedMark);
}

Result<void> restore_runs(const Start& start, uint64_t spilled, const std::string& to) {
  if (spilled == 0) return {};
  CASBOOK_ASSERT(start.part != nullptr);
  const auto chain = open_runs_of(*start.part, start);
  if (!chain) return chain.error();
  Result<void> sound = chain->first_error;
  if (chain->runs.empty()) return sound;
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(to));
  if (!storage) return storage.error();
  for (const book::RunReader& run : chain->runs) {
    if (run.range().after >= spilled) break;
    const auto copied = copy_run(run, **storage);
    if (!copied && copied.error().code != Code::damaged) return copied.error();
    if (!copied && sound) sound = copied.error();
  }
  auto trimmed = spill::trim_runs((*storage)->describe(), spilled);
  return trimmed ? sound : trimmed;
}

Result<void> restore_later_runs(const RestoreSource& from, uint64_t spilled,
                                const std::string& to) {
  const std::string directory = book::id_runs_path(to);
  if (auto removed = spill::trim_runs(directory, 0); !removed) return removed;
  const Start& newest = from.starts.front();
  if (newest.position().value < spilled) return {};
  auto restored = restore_runs(newest, spilled, to);
  if (newest.header.shape.header.geometry.is_converted()) return restored;
  // Runs that end before the conversion are the former book's, and lack the IDs that it forgot.
  const auto runs = spill::list_runs(directory);
  if (!runs) return runs.error();
  if (!spill::find_gaps(*runs, spilled).empty())
    if (auto removed = spill::trim_runs(directory, 0); !removed) return removed;
  return restored;
}

Result<void> adopt_last_run(const commit::Store& book, const std::string& directory) {
  const auto chain = spill::open_chain(book::id_runs_path(directory));
  if (!chain) return chain.error();
  if (chain->runs.empty()) return {};
  const book::RunReader& run = chain->runs.back();
  const log::Ancestry ancestry(book);
  if (std::ranges::count(ancestry.list(), run.header().incarnation, &Incarnation::id) != 0)
    return {};
  auto storage = journal::DirectoryStorage::at(book::id_runs_path(directory));
  const spill::MergeTarget target{storage, "part", base::random_word(), run.range(),
                                  ancestry.incarnation_of({run.range().until})};
  const auto written = spill::merge_id_runs({&run, 1}, target, [] { return false; });
  return written ? Result<void>() : written.error();
}

Result<std::vector<history::Range>> restore_history(const RestoreSource& from,
                                                    const journal::CheckpointHeader& checkpoint,
                                                    const HistoryDirectories& places,
                                                    journal::Storage& to) {
  const std::string directory = to.describe();
  const uint64_t last_lsn = Position{checkpoint.position}.lsn();
  const uint64_t dropped_lsn = std::min(from.retention.dropped_lsn, last_lsn);
  if (from.manifest && from.manifest->head.is_partial != 0 && from.journals.empty()) {
    const auto accepted = from.tolerate(base::error_of(
        Code::damaged, from.directory() + " lacks history that the backup could not read"));
    if (!accepted) return accepted.error();
  }
  FileList files;
  auto done = history::ensure_archive(directory);
  if (done) done = restore_records(from, {dropped_lsn + 1, last_lsn}, places, directory, files);
  const auto drop = done ? restore_drop(from, files, last_lsn, directory) : done.error();
  if (!drop) return drop.error();
  const size_t notes = journal::count_notes_before(from.notes, checkpoint);
  for (size_t i = 0; done && i < notes; ++i) done = journal::write_resize_note(to, from.notes[i]);
  // Only the archive of a converted book promises a beginning, which another copy may still have.
  if (done && !(from.has_archive && checkpoint.shape.header.geometry.is_converted()))
    done = history::drop_missing_beginning(directory, Position{checkpoint.position});
  if (!done) return done.error();
  warn_of_gaps(from, find_missing_records(files, {drop->dropped_lsn + 1, last_lsn}));
  return find_missing_records(files, {commit::kFirstLsn, last_lsn});
}

void warn_of_gaps(const RestoreSource& source, std::span<const history::Range> gaps) {
  if (gaps.empty() || !source.has_archive) return;
  source.warn("the history in " + source.directory() + " has gaps, beginning with " +
              describe_records(gaps.front()) +
              ". Old payments may be missing from statements, and refunds of them may fail");
}

}  // namespace casbook::backup
