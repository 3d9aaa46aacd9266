// Replaces a damaged file of the archive by the same records from another host.
//
// Hosts end their files at different records, so records travel and not files. The first message is
// the cell layout. Each further one has whole records, each preceded by its number of words.
#pragma once

#include "commit/store.h"
#include "history/archive_file.h"
#include "journal/prefixed_storage.h"

namespace casbook::past {

using MessageSink = std::function<Result<void>(std::span<const std::byte>)>;

// Passes on the messages for those records. Errors: past_missing if this host lacks one of them;
// those of Stored::open() and of the sink.
Result<void> send_archived_records(const std::string& journal_directory, ArchiveBounds bounds,
                                   const MessageSink& sink);

// The damaged file stays until its replacement is complete, synced and read back.
class ArchiveMender {
 public:
  // `archive` and `book` must outlive this.
  ArchiveMender(journal::Storage& archive, const commit::Store& book, ArchiveBounds bounds);
  ArchiveMender(const ArchiveMender&) = delete;
  ArchiveMender& operator=(const ArchiveMender&) = delete;

  // Errors of both: damaged if these are not the records of the file; those of the disk.
  Result<void> take(std::span<const std::byte> message);
  Result<void> finish();

 private:
  Result<void> take_layout(std::span<const std::byte> message);
  Result<void> take_record(std::span<const uint64_t> record);
  Error describe_mismatch() const;

  journal::Storage& archive_;
  const commit::Store& book_;
  const ArchiveBounds bounds_;
  journal::PrefixedStorage received_;
  std::optional<ArchiveWriter> writer_;
  Position last_taken_;
};

}  // namespace casbook::past
