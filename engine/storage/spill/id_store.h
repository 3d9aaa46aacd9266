// A host's ID runs as its daemon keeps them: which are sound, what the filter has of them, and what
// payers are told. The directory is the truth, and publish() derives everything else from it. So a
// daemon can be killed anywhere, and a file that was copied into the directory is simply taken up.
//
// Crash windows: P3 a run is in the filter and not in the catalog, which only sets bits early.
// P4 it is in the catalog, and the spill has not ended or a merge's inputs are not removed.
#pragma once

#include <map>
#include <mutex>

#include "book/spill/filter_file.h"
#include "commit/store.h"
#include "journal/directory_storage.h"
#include "spill/id_merge.h"
#include "spill/removed_runs.h"
#include "spill/run_directory.h"

namespace casbook::spill {

struct IdStoreState {
  uint64_t reach = 0;  // the end of the last run
  book::CatalogHead published{};
  std::vector<SpillRange> sound{};
  std::string damage{};           // the first reason why a run is not sound
  uint64_t set_aside = 0;         // files of another book or history, so far
  uint64_t repaired_entries = 0;  // entries that replaced filters had lost, so far
};

// One thread may spill while another compacts. state() never waits for the disk.
class IdStore {
 public:
  using MustStop = std::function<bool()>;

  // Precondition: `store` outlives this.
  IdStore(const commit::Store& store, std::string book_path, const std::string& journal_directory,
          uint64_t journal_id);

  const std::string& directory() const { return owner_.runs_directory; }
  IdStoreState state() const;

  // Reads the directory, enters new runs into the filter, and publishes the catalog. A run that is
  // damaged is no error, and shows in state(). Errors: no_memory, wait_cancelled, those of the
  // disk.
  Result<void> publish(const MustStop& must_stop);
  // As write_spill(), and then publishes. Errors also: backpressure if there are too many runs.
  Result<void> spill(const MustStop& must_stop);
  // Verifies suspect runs and their entries in the filter, replaces a filter that payers cannot
  // open, and publishes.
  Result<void> check(const MustStop& must_stop);
  // Replaces a filter that is too full or damaged, merges some runs, or compares a filter that was
  // taken over with one run. Returns whether it did any of these.
  // Precondition: check() has succeeded.
  Result<bool> compact(const MustStop& must_stop);
  // Returns what no sound run covers, up to `spilled` or the end of the last run.
  std::vector<SpillRange> list_gaps(uint64_t spilled);
  // Frees the room of the runs that were removed a moment ago. Otherwise the next check() does.
  void close_removed_runs() { removed_.close_all(); }

 private:
  struct Filter {
    std::shared_ptr<book::FilterFile> file;
    std::map<uint64_t, uint64_t> reaches;  // by a run's salt: how far the filter has its entries
    uint64_t inserted = 0;
    uint64_t unverified = 0;  // the entries up to this position were taken over with the file
    bool is_damaged = false;

    bool has(const book::RunHeader& run) const {
      const auto reach = reaches.find(run.summary.salt);
      return run.summary.filtered == 0 ||
             (reach != reaches.end() && reach->second >= run.summary.range.until);
    }
  };
  struct Damage {
    journal::FileStamp stamp;
    std::string reason;
  };

  journal::FileStamp stamp_of(SpillRange range) const;
  Result<book::RunReader> open_run(SpillRange range) const;
  Result<void> insert_run(Filter& filter, const book::RunHeader& run,
                          const MustStop& must_stop) const;
  Result<Filter> create_filter(uint64_t entries) const;
  Result<void> verify_run(SpillRange range, const MustStop& must_stop);
  Result<void> verify_suspects(const MustStop& must_stop);
  Result<bool> verify_inherited(const MustStop& must_stop);
  bool needs_new_filter();
  Result<void> replace_filter(const MustStop& must_stop);
  std::vector<book::RunHeader> choose_inputs(uint64_t after);
  MustStop compact_meanwhile(std::span<const book::RunHeader> busy, const MustStop& must_stop,
                             uint32_t depth);
  Result<void> merge(std::span<const book::RunHeader> runs, const MustStop& must_stop,
                     uint32_t depth);

  // These need `changing_`.
  Result<void> publish_locked(const MustStop& must_stop);
  Result<std::vector<book::RunHeader>> read_headers(std::vector<SpillRange>& listed,
                                                    std::string& damage);
  Result<void> attach_filter(std::span<const book::RunHeader> runs);
  void note_damage(SpillRange range, const Error& error);
  book::RunCatalog make_catalog() const;

  const commit::Store& store_;
  const std::string book_path_;
  const std::string journal_directory_;
  const book::FilterOwner owner_;
  journal::DirectoryStorage files_ = journal::DirectoryStorage::at(directory());
  RemovedRuns removed_;
  std::mutex changing_;  // of the next six
  uint64_t set_aside_ = 0;
  uint64_t repaired_ = 0;
  Filter filter_;
  std::vector<book::RunHeader> sound_;   // a chain
  std::vector<book::RunHeader> listed_;  // those, and the damaged or lost runs between them
  std::map<std::string, Damage> damaged_;
  mutable std::mutex state_mutex_;
  IdStoreState state_;
};

}  // namespace casbook::spill
