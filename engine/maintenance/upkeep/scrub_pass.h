// One pass of the scrub. Each check repairs what it can, and raises or clears its own trouble.
// The daemon keeps writing and removing files meanwhile. Everything here blocks.
#pragma once

#include <map>
#include <set>

#include "api/core.h"
#include "history/holdings.h"
#include "journal/entry_mending.h"
#include "journal/paced_storage.h"
#include "maintenance/host/throttle.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

struct DamagedHistory {
  const commit::Store& book;
  std::string directory;  // for the replacement
  history::Range records;
  std::optional<history::ArchiveBounds> file{};  // none if the damage is in the segments
};

// How the other hosts of a cluster help. All are empty on a single host.
struct PeerRepairs {
  using MustStop = std::function<bool()>;
  std::function<Result<void>(const journal::JournalEnd& after, const MustStop&)> repair_entry;
  std::function<Result<void>(const DamagedHistory&, const MustStop&)> repair_history;
  std::function<void(history::RangeSet)> note_damaged_history;  // all that could not be repaired
  // Fetches all the records of `book` that this host lacks and another has.
  std::function<Result<void>(const commit::Store& book, const MustStop&)> gather_history;
};

struct ScrubPlan {
  uint64_t end_lsn = 0;  // the records before it are committed and on this disk
  uint64_t bytes_per_second = 0;
  PeerRepairs repairs;
  std::function<bool()> must_stop;
};

struct HistoryFile {
  std::string name;
  std::string directory;

  history::Range records() const;  // empty for a run of the index
  // NOLINTNEXTLINE(modernize-use-nullptr): it misreads the generated comparison
  auto operator<=>(const HistoryFile&) const = default;
};

// What one pass leaves for the next.
struct ArchiveProgress {
  HistoryFile last_read;
  std::map<HistoryFile, std::string> damaged;  // with their errors
};

class ScrubPass {
 public:
  // All arguments must outlive it.
  ScrubPass(const api::Core& core, journal::Storage& storage, uint64_t journal_id,
            const ScrubPlan& plan);

  void check_small_files();
  // Checks the checkpoints and the segments, and asks for a checkpoint that would replace damage.
  void check_journal();
  // Also compares the filter with them. Leaves the repair to the daemon's care of the runs.
  void check_id_runs();
  // Continues with the next file of the archive, the cold directory or the index, until it has read
  // all of them or the time has come.
  void check_history(ArchiveProgress& progress, int64_t until_ns);
  // Checks the files that were damaged, and those that have one of the records.
  void recheck_archive(ArchiveProgress& progress, const std::set<uint64_t>& suspect_lsns);
  void run_audit(const std::string& book, const std::string& directory);

  bool has_found_damage() const { return has_found_damage_; }
  uint64_t bytes() const { return throttle_.bytes(); }
  static void clear_all_troubles();

 private:
  static std::optional<Error> find_lasting_error(const std::function<Result<void>()>& read);
  Result<void> pace(uint64_t bytes);
  journal::PacedStorage pace_reads_of(const journal::Storage& storage);
  std::optional<Position> check_checkpoints();
  void check_segment_headers();
  Result<std::optional<journal::JournalDamage>> find_lasting_damage(uint64_t from_lsn);
  void archive_around_damage();
  std::set<HistoryFile> list_archive_files() const;
  void check_archive_file(const HistoryFile& file, ArchiveProgress& progress);
  void check_spare_runs();
  void check_index_run(const HistoryFile& file);
  void report_archive(const ArchiveProgress& progress);
  void report(Trouble trouble);
  void ask_for_checkpoint() const;

  const api::Core& core_;
  journal::Storage& storage_;
  const uint64_t journal_id_;
  const ScrubPlan& plan_;
  Throttle throttle_;
  const journal::PacedStorage paced_;
  bool has_found_damage_ = false;
};

}  // namespace casbook::daemon
