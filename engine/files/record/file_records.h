// Reads and extends a book's record of payment files. Every call may fail as the service's calls
// for blocks do, or with `damaged`.
//
// Release 0.4 let a gateway's user write any block anywhere, and a blob can still begin in a series
// that a file will need. So a series of links may have stray blocks, which all calls pass over.
#pragma once

#include "base/error.h"
#include "book/file_block.h"
#include "files/record/recorded_file.h"

namespace casbook::files {

// Returns whether the error says that this book, or this user, cannot keep the record.
inline bool is_without_records(const Error& error) {
  return error.reason == base::Reason::no_file_record || error.code == Code::no_permission;
}

// Returns whether the book is a group of a sharded deployment. Payment IDs then move away from the
// record, which is continued only for messages and batches, and only if it was begun before.
bool is_sharded(const client::CommandBook& book);

uint64_t tag_of_table(std::string_view name);

// Returns the reason for a row of a rejects file that this version of its file does not have.
Error refuse_superseded(const std::string& name, uint64_t version, const char* remedy);

// A block that refers to an entry.
struct EntryLink {
  Blob entry{};
  uint64_t run = 0;  // random, and the same when the run begins and ends
  bool is_end = false;
  uint64_t lsn = 0;  // of the block itself
  uint64_t format = book::kLinkFormat;
};

// The files whose payments were made before the book recorded any message or batch.
struct OlderFiles {
  service::FileTags tags;
  uint64_t end_lsn = UINT64_MAX;  // of those payments
  bool is_stored = false;
};

class FileRecords {
 public:
  static constexpr uint64_t kCatalog =
      book::kCatalogSeries;  // in place of a tag: the entries of all files

  // `stored` are blobs that need not be written again.
  explicit FileRecords(client::CommandBook& book, std::span<const Blob> stored = {})
      : book_(book), stored_(stored) {}

  // Returns how many blocks the tag had before the LSN. It takes a logarithmic number of reads.
  Result<uint64_t> count_entries(uint64_t tag, uint64_t before_lsn = UINT64_MAX);
  Result<std::vector<EntryLink>> read_links(uint64_t tag, uint64_t first, uint64_t count_max);
  // Returns nothing if the link leads to no entry.
  Result<std::optional<FileEntry>> read_entry(const EntryLink& link);
  Result<std::vector<FileEntry>> read_entries(uint64_t tag, uint64_t first = 0,
                                              uint64_t count_max = UINT64_MAX);
  // Returns the latest entry with this tag that is wanted, or an entry with the tag 0.
  Result<FileEntry> find_last_entry(
      uint64_t tag,
      const std::function<bool(const FileEntry&)>& is_wanted = [](const auto&) { return true; });
  Result<RecordedFile> read_file(const FileEntry& entry);
  // These three read a file without keeping it in memory. `count` is the number of its states, and
  // the steps end early if `visit` returns false.
  Result<void> visit_states(const FileEntry& entry, const std::function<void(OrderState&)>& visit);
  Result<void> visit_steps(const FileEntry& entry, size_t count,
                           const std::function<bool(size_t, const Step&)>& visit);
  Result<void> visit_orders(const FileEntry& entry,
                            const std::function<void(const Step&, const OrderState&)>& visit);
  // Returns false if no order of the file has one of these keys of plan/money_keys.h.
  Result<bool> may_have_keys(const FileEntry& entry, std::span<const uint64_t> keys);
  // Returns the first file with this content, if there is one.
  Result<std::vector<FileEntry>> find_content(uint64_t content) { return read_entries(content); }
  // Scans the book, unless store_older_files() has been called for it and that result will do.
  Result<OlderFiles> find_older_files(bool must_scan);
  // Returns whether a run has announced that it pays this file, or any file, without a record.
  Result<bool> is_marked_unrecorded(uint64_t tag);

  Result<void> mark_unrecorded(uint64_t tag);
  Result<void> store_older_files(const OlderFiles& older);
  // Precondition: the spool is flushed.
  Result<void> store(const Spool& items, std::vector<Blob>& into);
  // Stores the steps without the cells that are not read. Precondition: the spool is flushed.
  Result<void> store_steps(const Spool& steps, FileEntry& entry);
  Result<void> store_money_filter(std::span<const uint64_t> keys, FileEntry& entry);
  // Stores the states of the file, and its steps unless the entry already refers to them.
  Result<void> store_orders(RecordedFile& file);
  // `count` is from count_entries(). With it, the call fails with payment_conflict if the tag has
  // got another entry since. It returns the new count.
  Result<uint64_t> append(const FileEntry& entry, std::optional<uint64_t> count, EntryLink link);

 private:
  // `raw_blocks` follow uncompressed, from the second block on.
  Result<Blob> write_blob(std::string_view bytes, std::string_view raw_blocks = {});
  // Returns nothing if the book has no such blob.
  Result<std::optional<std::string>> read_blob(const Blob& blob);
  Result<bool> is_written_before(uint64_t tag, uint64_t index, uint64_t lsn);
  Result<void> visit_items(std::span<const Blob> blobs,
                           const std::function<bool(std::string_view)>& visit);
  Result<uint64_t> write_link(uint64_t tag, std::optional<uint64_t> index, const EntryLink& link);

  client::CommandBook& book_;
  const std::span<const Blob> stored_;
};

}  // namespace casbook::files
