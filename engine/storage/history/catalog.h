// The open catalog of a book's history: which file has which records, and the runs of the index.
//
// The directories are the truth, so the catalog has no crash windows, and a writer of files need
// not tell it anything. It lists them again when one has changed or a read has failed, and then
// reads only the headers that it does not know. Any thread may call.
#pragma once

#include <mutex>

#include "api/core.h"
#include "history/index/index_files.h"
#include "history/source.h"
#include "history/stored_records.h"
#include "journal/directory_storage.h"

namespace casbook::history {

// The catalog at one moment.
class Listing final : public Source {
 public:
  Listing(std::shared_ptr<const StoredRecords> stored, IndexFiles index);

  const StoredRecords& stored() const { return *stored_; }
  const IndexFiles& index() const { return index_; }
  // Returns the last record that could not be read, or 0.
  uint64_t failed_lsn() const { return failed_lsn_.load_relaxed(); }
  // Notes that the archive's file with this record is damaged.
  void note_damage(uint64_t lsn) const;
  // Returns the last such record, or 0.
  uint64_t damaged_lsn() const { return damaged_lsn_.load_relaxed(); }

  const Contents& contents() const override { return contents_; }
  Result<void> read(Selection& wanted, const LayoutSink& begin,
                    const WordSink& sink) const override;
  Result<std::vector<uint64_t>> find(const IndexQuery& query) const override;
  Result<std::vector<Dates>> read_chunks(Range records) const override;

 private:
  const RunFile* find_run(Range records) const;

  const std::shared_ptr<const StoredRecords> stored_;
  const IndexFiles index_;
  Contents contents_;
  // Relaxed: they order nothing, and only cause another listing or a check of the file.
  mutable base::AtomicU64 failed_lsn_{};
  mutable base::AtomicU64 damaged_lsn_{};
};

class Catalog {
 public:
  explicit Catalog(std::shared_ptr<api::Core> core) : core_(std::move(core)) {}

  const std::shared_ptr<api::Core>& core() const { return core_; }
  // Errors: io_error if this process cannot see the journal; any error of StoredRecords::open().
  Result<std::shared_ptr<const Listing>> list();
  // Does not rely on the directories' stamps. It is for a caller that is about to remove files.
  Result<std::shared_ptr<const Listing>> list_afresh();
  // Closes the runs of the index after a minute without a listing, because a removed run keeps its
  // space while it is open. Never waits for a listing.
  void close_if_idle();
  // Returns a record of an archive file in which a reader has met damage, once. Never waits.
  std::optional<uint64_t> take_damaged_lsn();

 private:
  using Stamps = std::array<journal::FileStamp, 4>;

  Stamps read_stamps() const;
  Result<std::shared_ptr<const StoredRecords>> open_stored();
  Result<void> list_again(int64_t now_ns);

  const std::shared_ptr<api::Core> core_;
  std::mutex mutex_;  // of what follows
  std::string directory_;
  std::string cold_directory_;
  Stamps stamps_{};
  int64_t changed_ns_ = 0;  // when those stamps were first seen
  std::shared_ptr<const Listing> listing_;
  int64_t used_ns_ = 0;
  int64_t valid_until_ns_ = 0;
  std::optional<uint64_t> damaged_lsn_;
  ListingCache cache_;
  ProvenRuns proven_runs_;
};

}  // namespace casbook::history
