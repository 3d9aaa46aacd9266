// Publishes a daemon's troubles, and serves /ui, /metrics, /healthz and /readyz for its whole
// lifetime. Its thread attaches the book by name like any other process, so it still answers during
// a recovery, while the arena is replaced, and when the disk hangs.
#pragma once

#include <memory>
#include <thread>

#include "daemon/metrics/certificate_watch.h"
#include "daemon/metrics/page_access.h"
#include "daemon/metrics/page_history.h"
#include "daemon/metrics/page_server.h"
#include "maintenance/host/config.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

class Reporter {
 public:
  // Starts the thread, which also calls `each_second`. If the address is unavailable, it raises a
  // trouble and retries every second. Fails if PageAccess::load() or start_threads() does.
  static Result<std::unique_ptr<Reporter>> start(
      const Config& config, std::function<void()> each_second = [] {});
  ~Reporter();
  Reporter(const Reporter&) = delete;
  Reporter& operator=(const Reporter&) = delete;

  // Returns the port that start() bound, or 0.
  uint16_t port() const { return port_; }

 private:
  Reporter(const Config& config, PageAccess access);
  class Scrapes;
  void run();
  void listen();
  void watch_book();
  void watch_journal(const api::Core& core);
  Page make_page(const HttpRequest& request) const;
  Page make_readiness_page() const;
  Page make_figures_page(const HttpRequest& request) const;
  const char* explain_not_ready(const Result<std::shared_ptr<api::Core>>& core) const;

  const std::string directory_, book_, address_;
  const std::string journal_directory_;
  const uint64_t memory_bytes_max_;
  const PublishedTroubles troubles_;
  const std::unique_ptr<Scrapes> scrapes_;
  const PageAccess access_;
  CertificateWatch certificates_;
  PageHistory history_;
  PageServer server_;
  uint16_t port_ = 0;
  Position durable_seen_{};
  uint32_t stalled_polls_ = 0;
  std::function<void()> each_second_;
  const arena::OsFile stop_;
  std::thread thread_;
};

}  // namespace casbook::daemon
