// Copies ID runs: into a backup, out of one, and from another host. Every page is verified on the
// way, and a copy gets its name only when it is whole and synced.
#pragma once

#include "spill/run_directory.h"
#include "spill/run_writer.h"

namespace casbook::spill {

using PageSink = std::function<Result<void>(std::span<const book::RunPage>)>;
// Passes on all pages of the file, beginning with its header.
Result<void> send_run(const book::RunReader& run, const PageSink& sink);

// Takes what send_run() gives.
class RunReceiver {
 public:
  RunReceiver(journal::Storage& storage, SpillRange range)
      : file_(storage, "copy"), range_(range) {}

  // Errors: damaged, those of the storage.
  Result<void> take(std::span<const book::RunPage> pages);
  bool is_whole() const { return next_page_ > header_.pages; }

 private:
  UnfinishedRun file_;
  const SpillRange range_;
  book::RunHeader header_;
  uint64_t next_page_ = 0;
};

// Runs that come with a copy of another host's journal wait here until that is installed.
std::string received_runs_path(const std::string& journal_directory);
// Returns whether the run is waiting there, after linking this host's own if it has one.
bool reuse_received_run(const std::string& journal_directory, SpillRange range);
// Makes exactly these received runs the journal's. A crash leaves more runs, but never fewer.
Result<void> install_received_runs(const std::string& journal_directory,
                                   std::span<const SpillRange> ranges);

// Answers PageRequests, beginning with `request`, until the peer closes or is silent.
void serve_pages(const arena::OsFile& socket, const std::string& directory,
                 book::RunPageRequest request);

}  // namespace casbook::spill
