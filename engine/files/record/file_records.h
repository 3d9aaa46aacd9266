// Reads and extends a book's record of payment files. Every call may fail as the service's calls
// for blocks do, or with `damaged`.
#pragma once

#include "book/file_series.h"
#include "files/record/recorded_file.h"

namespace casbook::files {

// Returns whether the error says that this book, or this user, cannot keep the record.
inline bool is_without_records(const Error& error) {
  return error.code == Code::format_older || error.code == Code::no_permission;
}

// Returns whether the book is a group of a sharded deployment. Payment IDs then move away from the
// record, which is continued only for messages and batches, and only if it was begun before.
bool is_sharded(const service::LedgerService& book);

uint64_t tag_of_table(std::string_view name);

// Returns the reason for a row of a rejects file that this version of its file does not have.
Error refuse_superseded(const std::string& name, uint64_t version, const char* remedy);

// A block that refers to an entry.
struct EntryLink {
  uint64_t format = 1;
  Blob entry{};
  uint64_t run = 0;  // random, and the same when the run begins and ends
  bool is_end = false;
  uint64_t lsn = 0;  // of the block itself
  static void members(auto& io, auto& of) { io(of.format, of.entry, of.run, of.is_end); }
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
  explicit FileRecords(service::LedgerService& book, std::span<const Blob> stored = {})
      : book_(book), stored_(stored) {}

  // Returns how many entries were written before the LSN. It takes a logarithmic number of reads.
  Result<uint64_t> count_entries(uint64_t tag, uint64_t before_lsn = UINT64_MAX);
  Result<std::vector<EntryLink>> read_links(uint64_t tag, uint64_t first, uint64_t count_max);
  Result<FileEntry> read_entry(const EntryLink& link);
  Result<std::vector<FileEntry>> read_entries(uint64_t tag, uint64_t first = 0,
                                              uint64_t count_max = UINT64_MAX);
  Result<RecordedFile> read_file(const FileEntry& entry);
  // These two read a file without keeping it in memory. `count` is the number of its states, and
  // the steps end early if `visit` returns false.
  Result<void> visit_states(const FileEntry& entry, const std::function<void(OrderState&)>& visit);
  Result<void> visit_steps(const FileEntry& entry, size_t count,
                           const std::function<bool(size_t, const Step&)>& visit);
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
  // Stores the states of the file, and its steps unless the entry already refers to them.
  Result<void> store_orders(RecordedFile& file);
  // With an index, it fails with payment_conflict unless the tag has exactly that many entries.
  Result<void> append(const FileEntry& entry, std::optional<uint64_t> index, EntryLink link);

 private:
  Result<Blob> write_blob(std::string_view bytes);
  Result<std::string> read_blob(const Blob& blob);
  Result<void> visit_items(std::span<const Blob> blobs,
                           const std::function<bool(std::string_view)>& visit);
  Result<void> write_link(uint64_t tag, std::optional<uint64_t> index, const EntryLink& link);

  service::LedgerService& book_;
  const std::span<const Blob> stored_;
};

}  // namespace casbook::files
