// What a daemon shows to the outside, from its start to its end: its troubles, /ui, /metrics,
// /healthz and /readyz. One thread, which observes the book by its name as any other process would.
// So it answers during a recovery, while an arena is exchanged, and when the disk hangs.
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
  // An address that cannot be listened at is a trouble, and tried again each second. Errors: those
  // of PageAccess::load() and start_threads().
  // It also calls `each_second`, in its own thread.
  static Result<std::unique_ptr<Reporter>> start(
      const Config& config, std::function<void()> each_second = [] {});
  ~Reporter();
  Reporter(const Reporter&) = delete;
  Reporter& operator=(const Reporter&) = delete;

  // Returns the port that it listened at from the start, or 0.
  uint16_t port() const { return port_; }

 private:
  Reporter(const Config& config, PageAccess access);
  class Scrapes;
  void run();
  void listen();
  void watch_book();
  void watch_journal(const api::Core& core);
  Page make_page(const PageRequest& request) const;
  Page make_readiness_page() const;
  Page make_figures_page(const PageRequest& request) const;
  const char* explain_not_ready(const Result<std::shared_ptr<api::Core>>& core) const;

  const std::string directory_, book_, address_;
  const PublishedTroubles troubles_;
  const std::unique_ptr<Scrapes> scrapes_;
  const PageAccess access_;
  CertificateWatch certificates_;
  PageHistory history_;
  PageServer server_;
  uint16_t port_ = 0;
  Position durable_seen_{};
  uint32_t stalled_looks_ = 0;
  std::function<void()> each_second_;
  const arena::OsFile stop_;
  std::thread thread_;
};

}  // namespace casbook::daemon
