// Keeps removed ID runs open until the payers have closed them.
//
// The kernel frees the pages and blocks of a removed file in the thread that closes it last, which
// takes long for a large run. A client or a gateway would answer nothing during that time.
#pragma once

#include <deque>
#include <mutex>
#include <string>

#include "journal/directory_storage.h"

namespace casbook::spill {

// Any thread may call.
class RemovedRuns {
 public:
  // A payer notices a removal within 1.5 s (book/spill/open_runs.h).
  static constexpr int64_t kKeptNs = 3'000'000'000;
  static constexpr uint64_t kKeptBytesMin = 1 << 20;

  // Call it before the removal. It does nothing for a small file, or if descriptors or room on the
  // disk are scarce.
  void keep(const journal::DirectoryStorage& storage, const std::string& name, int64_t now_ns);
  // Closes the files that have been kept for long enough, and so frees their room on the disk.
  void close_due(int64_t now_ns);
  void close_all() { close_due(INT64_MAX); }

 private:
  struct Kept {
    std::unique_ptr<journal::File> file;
    int64_t until_ns;
  };

  std::mutex mutex_;
  std::deque<Kept> kept_;
};

}  // namespace casbook::spill
