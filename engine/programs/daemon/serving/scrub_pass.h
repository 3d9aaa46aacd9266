// One pass of the scrub. Each check repairs what it can, and raises or clears its own trouble.
// The daemon keeps writing and removing files meanwhile. Everything here blocks.
#pragma once

#include <map>

#include "api/core.h"
#include "daemon/runtime/throttle.h"
#include "daemon/runtime/troubles.h"
#include "history/archive_file.h"
#include "journal/entry_mending.h"
#include "journal/paced_storage.h"

namespace casbook::daemon {

struct DamagedArchiveFile {
  journal::Storage& archive;
  const commit::Store& book;
  past::ArchiveBounds bounds;
};

// How the other hosts of a cluster help. Both are empty on a single host.
struct PeerRepairs {
  using MustStop = std::function<bool()>;
  std::function<Result<void>(const journal::JournalEnd& after, const MustStop&)> mend_entry;
  std::function<Result<void>(const DamagedArchiveFile&, const MustStop&)> mend_archive;
};

struct ScrubPlan {
  uint64_t end_lsn = 0;  // the records before it are committed and on this disk
  uint64_t bytes_per_second = 0;
  PeerRepairs repairs;
  std::function<bool()> must_stop;
};

// What one pass leaves for the next.
struct ArchiveProgress {
  std::string last_read;                       // the name of a file
  std::map<std::string, std::string> damaged;  // names and errors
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
  // Continues with the next file, until it has read all of them or the time has come.
  void check_archive(ArchiveProgress& progress, int64_t until_ns);
  void recheck_archive(ArchiveProgress& progress);
  void run_audit(const std::string& book, const std::string& directory);

  bool has_found_damage() const { return has_found_damage_; }
  uint64_t bytes() const { return throttle_.bytes(); }
  static void clear_all_troubles();

 private:
  Result<void> pace(uint64_t bytes);
  std::optional<Position> check_checkpoints();
  void check_segment_headers();
  Result<std::optional<journal::JournalDamage>> find_lasting_damage(uint64_t from_lsn);
  void check_archive_file(const std::string& name, ArchiveProgress& progress);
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
