#include "history/pending_archive.h"

#include "base/assert.h"
#include "log/incarnations.h"

namespace casbook::past {

PendingArchive::PendingArchive(const commit::Store& book, const std::string& journal_directory)
    : book_(book),
      journal_directory_(journal_directory),
      directory_(journal::DirectoryStorage::at(archive_path(journal_directory))) {}

void PendingArchive::begin() {
  CASBOOK_ASSERT(!writer_);
  if (!has_only_own_files_) drop();
  if (!has_only_own_files_ || !is_archive_active(journal_directory_)) return;
  writer_.emplace(files_, book_.mapping().header(),
                  [this](Position last) { return log::Ancestry(book_).incarnation_of(last); });
}

std::vector<ArchiveHeader> PendingArchive::finish() {
  if (!writer_) return {};
  const auto finished = writer_->finish();
  writer_.reset();
  auto files = finished ? list_archive(files_) : finished.error();
  if (files) return std::move(*files);
  drop();
  return {};
}

void PendingArchive::drop() {
  writer_.reset();
  const auto names = files_.list();
  has_only_own_files_ = static_cast<bool>(names);
  if (!names) return;
  for (const std::string& name : *names)
    if (!files_.remove(name)) has_only_own_files_ = false;
}

void PendingArchive::remove(std::span<const ArchiveHeader> files) {
  for (const ArchiveHeader& file : files)
    if (directory_.has(kPendingPrefix + file.name()))
      (void)!files_.remove(file.name());  // If it stays, the next finish() returns it again.
}

}  // namespace casbook::past
