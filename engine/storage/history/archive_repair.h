// Passes records of the history to a host that lacks them or cannot read them.
//
// Hosts end their files at different records, so records travel and not files. The first message of
// an answer is the cell layout. Each further one has whole records, each preceded by its number of
// words. An answer may end early, and the receiver then asks this or another host for the rest.
#pragma once

#include "history/archive_file.h"
#include "journal/prefixed_storage.h"
#include "log/incarnations.h"

namespace casbook::history {

using MessageSink = std::function<Result<void>(std::span<const std::byte>)>;

// Sends the records of `wanted` for as long as they are committed, readable and of one layout, and
// takes them off its front. Errors: past_missing; any error of reading or the sink.
Result<void> send_records(const std::string& journal_directory, Position committed, Range& wanted,
                          const MessageSink& sink);

// Tells a book's records from another book's. It does not keep the book's memory mapped.
struct Lineage {
  explicit Lineage(const commit::Store& book)
      : hash_seed(book.mapping().geometry().hash_seed), ancestry(book) {}

  uint64_t hash_seed;
  log::Ancestry ancestry;
};

// Writes the answers into files whose names have a prefix, which hides them until publish().
class RecordReceiver {
 public:
  // `archive` and `lineage` must outlive this. Only one receiver at a time may use a prefix.
  RecordReceiver(journal::Storage& archive, const char* prefix, const Lineage& lineage,
                 Range wanted);
  // Removes the files that are not published.
  // NOLINTNEXTLINE(bugprone-exception-escape): each Result is tested before it is read
  ~RecordReceiver();
  RecordReceiver(const RecordReceiver&) = delete;
  RecordReceiver& operator=(const RecordReceiver&) = delete;

  Range rest() const { return rest_; }
  Position last_taken() const { return last_taken_; }
  // Returns whether the disk has failed. Nothing more is written then.
  bool has_failed() const { return !written_; }

  void begin_answer() { expects_layout_ = true; }
  // Errors: damaged if the message does not continue the records; any disk error.
  Result<void> take(std::span<const std::byte> message);
  // Completes the last file.
  Result<void> finish();
  // Durably adds the complete files to the archive, and returns their names.
  Result<std::vector<std::string>> publish();

 private:
  Result<void> take_layout(std::span<const std::byte> message);
  Result<void> take_record(std::span<const uint64_t> record);
  Error describe_mismatch() const;
  void remove_unpublished();

  journal::Storage& archive_;
  const char* const prefix_;
  const Lineage& lineage_;
  journal::PrefixedStorage received_;
  Range rest_;
  Position last_taken_;
  bool expects_layout_ = true;
  uint64_t layout_digest_ = 0;
  std::optional<ArchiveWriter> writer_;
  Result<void> written_;
};

}  // namespace casbook::history
