#include "backup/verification.h"

#include "backup/book_restore.h"
#include "base/error.h"
#include "spill/run_directory.h"

namespace casbook::backup {

namespace {

Result<void> verify_listed_files(const RestoreSource& source) {
  const Manifest& manifest = *source.manifest;
  Result<void> sound;
  for (const auto& [path, file] : manifest.files) {
    const auto checked = source.check(path);
    if (sound)
      sound = checked;
    else if (!checked)
      source.warn(checked.error().detail);
  }
  warn_of_gaps(source, find_missing_records(manifest.files,
                                            {source.retention.dropped_lsn + 1, source.last.lsn()}));
  if (!sound || manifest.head.is_partial == 0) return sound;
  return base::error_of(Code::damaged, source.directory() +
                                           " has the complete book, but lacks history that could "
                                           "not be read when the backup was taken");
}

Result<void> verify_unlisted_files(const RestoreSource& source) {
  if (source.is_journal)
    return base::bad_argument("--verify: expected a backup, but " + source.directory() +
                              " is a journal. Use `casbook journal verify`");
  const auto spilled =
      spill::read_spilled_position(*source.storage, journal::checkpoint_name(source.last));
  if (!spilled) return spilled.error();
  if (const auto runs = spill::verify_runs(book::id_runs_path(source.directory()), *spilled); !runs)
    return runs.error();
  const auto stored = history::StoredRecords::open(source.directory(), source.last);
  if (!stored) return stored.error();
  for (const history::Extent& extent : (*stored)->extents()) {
    if (extent.fault) return *extent.fault;
    if (auto sound = history::check_archive_file(*extent.storage, *extent.file); !sound)
      return sound;
  }
  warn_of_gaps(source, (*stored)->list_gaps(source.last.lsn()));
  return {};
}

}  // namespace

Result<VerifiedBackup> verify_backup(const RestoreSource& source) {
  const auto sound = source.manifest ? verify_listed_files(source) : verify_unlisted_files(source);
  if (!sound) return sound.error();
  VerifiedBackup verified{
      .last = source.last, .checkpoints = {}, .has_manifest = source.manifest.has_value()};
  verified.written_ms = source.manifest
                            ? source.manifest->head.written_ms
                            : static_cast<int64_t>(source.starts.front().header.created_ms);
  for (const Start& start : source.starts)
    if (!start.name.empty() && start.storage == source.storage.get())
      verified.checkpoints.insert(verified.checkpoints.begin(), start.header);
  for (const auto& [path, file] : source.manifest ? source.manifest->files : FileList())
    if (path.starts_with(kSavedConfigPrefix)) verified.config = source.directory() + "/" + path;
  return verified;
}

}  // namespace casbook::backup
