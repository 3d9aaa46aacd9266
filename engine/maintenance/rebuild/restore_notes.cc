#include "maintenance/rebuild/restore_notes.h"

#include <sys/stat.h>

#include "base/assert.h"
#include "base/error.h"
#include "journal/directory_identity.h"
#include "journal/ownership.h"
#include "journal/readers.h"

namespace casbook::daemon {

using journal::RestoreNote;

namespace {

bool was_locked_here(const journal::DirectoryStorage& storage) {
  journal::LockContent content;
  const auto file = storage.open("lock", journal::Storage::Access::read);
  return file && (*file)->read(0, std::as_writable_bytes(std::span(&content, 1))) &&
         content.directory == journal::identify_directory(storage.describe());
}

}  // namespace

Result<void> mark_original_backup(const std::string& directory) {
  const auto storage = journal::DirectoryStorage::at(directory);
  if (const auto manifest = backup::read_manifest(storage))
    return RestoreNote::inside(directory, manifest->head.shape).mark_original();
  const auto names = journal::list_all_checkpoints(storage);
  if (!names) return names.error();
  if (names->empty()) return base::error_of(Code::book_missing, directory + " has no checkpoint");
  const auto header = journal::read_checkpoint_header(storage, names->front());
  return header ? RestoreNote::inside(directory, header->shape).mark_original() : header.error();
}

std::vector<RestoreNote> list_restore_notes(const backup::RestoreSource& from,
                                            const std::string& target) {
  CASBOOK_ASSERT(!from.starts.empty());
  const journal::BookShape& book = from.starts.front().header.shape;
  std::vector<RestoreNote> notes;
  // A journal may be in use, so it gets no file.
  if (auto own = RestoreNote::inside(from.directory(), book);
      from.storage->lacks("state") || own.find_origin() != RestoreNote::Origin::unknown)
    notes.push_back(std::move(own));
  // Any user could leave a note in a directory like /tmp.
  if (RestoreNote beside(from.directory(), book);
      notes.empty() || (journal::find_readers(beside.directory()).mode & S_ISVTX) == 0)
    notes.push_back(std::move(beside));
  notes.emplace_back(target, book);
  return notes;
}

Result<void> expect_known_restores(const backup::RestoreSource& from,
                                   std::span<const RestoreNote> notes, uint64_t used_term) {
  CASBOOK_ASSERT(!notes.empty());
  for (const RestoreNote& note : notes)
    if (const uint64_t noted = note.read();
        journal::is_out_of_reach(noted, std::max(used_term, from.promised_term)))
      return base::bad_argument(
          "a note in " + note.directory() + " says that earlier restores have reached term " +
          std::to_string(noted) + " of " + std::to_string(kTermMax) +
          ". To continue after them, add --after-term " + std::to_string(noted) +
          ". If the book has been renumbered since, add --after-term 0");
  const RestoreNote& shared = notes.front();
  std::string doubt;
  if (!journal::may_write_in(shared.directory()))
    doubt = shared.directory() + " is read-only";
  else if (!was_locked_here(*from.storage) &&
           (shared.directory() != from.directory() ||
            shared.find_origin() != RestoreNote::Origin::original))
    doubt = from.directory() + " may be a copy";
  if (doubt.empty()) return {};
  return base::bad_argument(
      doubt +
      ", so this restore cannot know of others, and could repeat their fencing tokens. If the book "
      "has not been restored or recovered since this backup, add --after-term 0. Otherwise give "
      "that option the highest term that `casbook status` has shown for it");
}

}  // namespace casbook::daemon
