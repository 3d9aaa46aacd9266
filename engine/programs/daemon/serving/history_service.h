// Keeps the catalog of the history open. Answers requests about the history
// (api/history_protocol.h) and for pages of ID runs, for every user who may read the book's file. A
// few requests run at a time. Refunds and retries wait for them, so they have the normal priority.
#pragma once

#include <cstddef>
#include <mutex>

#include "api/history_protocol.h"
#include "arena/os_file.h"
#include "book/spill/open_runs.h"
#include "daemon/runtime/acceptor.h"
#include "history/catalog.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Lets a limited number of connections wait for their next request. Thread-safe.
class IdleConnections {
 public:
  IdleConnections();

  size_t count_max() const { return count_max_; }
  // Waits until the socket is readable. Returns false if the connection is to be closed instead:
  // too many wait already, it has been idle for a minute, or dismiss() is in effect.
  bool await_request(const arena::OsFile& socket);
  // Ends all waits, also later ones, until each call has had its resume().
  void dismiss() const;
  void resume() const;

 private:
  const arena::OsFile dismissal_;
  const size_t count_max_;
  std::mutex mutex_;  // of `count_`
  size_t count_ = 0;
};

class HistoryService {
 public:
  // Precondition: the caller holds the lock of the journal.
  explicit HistoryService(const Config& config);
  // Waits for the requests that are running.
  ~HistoryService();
  HistoryService(const HistoryService&) = delete;
  HistoryService& operator=(const HistoryService&) = delete;

  // Listens again if the socket has lost its name, and gives it the permissions of the book.
  // Raises the trouble `history_unavailable` if it cannot. Also lets go of a book or of files that
  // have been replaced. One thread at a time.
  void refresh();
  // Does what Catalog::take_damaged_lsn() does. Any thread may call it.
  std::optional<uint64_t> take_damaged_lsn();

 private:
  bool has_name() const;
  Result<void> listen();
  Result<std::shared_ptr<history::Catalog>> find_catalog();
  void release_stale_files();
  void stop_serving();
  bool try_begin_search();
  void end_search();
  Result<api::HistoryReply> search(const api::HistoryRequest& request,
                                   std::span<const uint64_t> call,
                                   const Acceptor::MustStop& must_stop);
  Result<api::HistoryReply> find_spilled(std::span<const uint64_t> call);
  // These two return whether the connection can carry another request.
  bool answer(const arena::OsFile& socket, const api::HistoryRequest& request,
              std::span<const uint64_t> call, const Acceptor::MustStop& must_stop);
  bool serve_request(const arena::OsFile& socket, const Acceptor::MustStop& must_stop);
  void serve(const arena::OsFile& socket, const Acceptor::MustStop& must_stop);

  const std::string book_;
  const std::string directory_;
  const std::string book_path_;
  const std::string path_;
  const std::string runs_directory_;
  arena::FileIdentity identity_;
  std::mutex catalog_mutex_;
  std::shared_ptr<history::Catalog> catalog_;  // null until the first request
  book::OpenRuns open_runs_;
  std::mutex search_mutex_;  // of `search_count_`
  size_t search_count_ = 0;
  IdleConnections idle_;
  std::unique_ptr<Acceptor> acceptor_;
};

}  // namespace casbook::daemon
