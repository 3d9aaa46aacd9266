#include "daemon/metrics/reporter.h"

#include <cerrno>

#include <prometheus/counter.h>
#include <prometheus/registry.h>
#include <prometheus/summary.h>
#include <prometheus/text_serializer.h>
#include <sys/eventfd.h>

#include "api/core.h"
#include "base/quote.h"
#include "daemon/metrics/figures.h"
#include "daemon/metrics/live_page.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "maintenance/host/threads.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kReportEveryNs = 1'000'000'000;
constexpr uint32_t kStalledPolls = 5;

// Relaxed: the next check corrects a stale value.
bool is_served_here(const api::Core& core) {
  const arena::JournalLines& lines = core.mapping->journal();
  return lines.pid.load_relaxed() == static_cast<uint64_t>(getpid()) &&
         lines.state.load_relaxed() == static_cast<uint64_t>(arena::JournalState::serving) &&
         log::is_journaled(core.store) && api::is_daemon_alive(core);
}

// Returns null if this host, or the leader that it follows, can acknowledge durable payments.
const char* why_not_ready(const api::Core& core) {
  if (!is_served_here(core)) return "the journal is not being written";
  const ClusterStatus cluster = api::read_cluster_status(core);
  if (!cluster.clustered)  // [gate] The value is only inspected.
    return core.store.control().gate.load_acquire() & 1 ? nullptr : "the book is closed";
  const bool follows =
      cluster.role == "following" && cluster.leader != 0 && cluster.leader != cluster.node;
  if (!cluster.leads && !follows) return "this host neither leads nor follows a leader";
  return cluster.staleness ? "this host lags behind its leader" : nullptr;
}

std::string list_troubles_as_text() {
  std::string text;
  for (const Trouble& trouble : standing_troubles())
    text += trouble.name + ": " + trouble.text + "\n";
  return text;
}

Page refuse_foreign_host(const std::string& host) {
  return {"403 Forbidden",
          "Host: expected an IP address, localhost, this machine's name or a name in "
          "metrics.hosts, got " +
              base::quoted(host) + "\n"};
}

Page refuse_wrong_password() {
  return {.status = "401 Unauthorized",
          .text = "Authorization: expected the password from metrics.password_file\n",
          .headers = "WWW-Authenticate: Bearer realm=\"casbook\"\r\n"};
}

}  // namespace

// The endpoint's own metrics.
class Reporter::Scrapes {
 public:
  // Appends them to a page of metrics, and counts that page.
  std::string complete(std::string page, int64_t began_ns) {
    page += prometheus::TextSerializer().Serialize(registry_.Collect());
    count_.Increment();
    bytes_.Increment(static_cast<double>(page.size()));
    latency_.Observe(static_cast<double>(base::monotonic_ns() - began_ns) / 1000);
    return page;
  }

 private:
  prometheus::Counter& add_counter(const char* name, const char* help) {
    return prometheus::BuildCounter().Name(name).Help(help).Register(registry_).Add({});
  }

  prometheus::Registry registry_;
  prometheus::Counter& count_ =
      add_counter("exposer_scrapes_total", "Requests for /metrics that the daemon has answered");
  prometheus::Counter& bytes_ =
      add_counter("exposer_transferred_bytes_total", "Bytes sent in responses to /metrics");
  prometheus::Summary& latency_ =
      prometheus::BuildSummary()
          .Name("exposer_request_latencies")
          .Help("Time to build a response to /metrics, in microseconds")
          .Register(registry_)
          .Add({}, prometheus::Summary::Quantiles{{0.5, 0.05}, {0.9, 0.01}, {0.99, 0.001}});
};

Reporter::Reporter(const Config& config, PageAccess access)
    : directory_(config.create.directory),
      book_(config.book),
      address_(config.metrics.address),
      journal_directory_(config.journal.directory),
      memory_bytes_max_(config.memory_bytes_max),
      troubles_(directory_, book_),
      scrapes_(std::make_unique<Scrapes>()),
      access_(std::move(access)),
      server_([this](const HttpRequest& request) { return make_page(request); }),
      stop_(eventfd(0, EFD_CLOEXEC)) {}

Result<std::unique_ptr<Reporter>> Reporter::start(const Config& config,
                                                  std::function<void()> each_second) {
  auto access = PageAccess::load(config.metrics);
  if (!access) return access.error();
  publish_cluster_id(config.cluster.id);
  std::unique_ptr<Reporter> reporter(new Reporter(config, std::move(*access)));
  if (!reporter->stop_.is_open()) return arena::os_error(errno, "open", "eventfd");
  reporter->each_second_ = std::move(each_second);
  reporter->listen();
  reporter->port_ = reporter->server_.port();
  auto threads = start_threads({{"reporter", Haste::work, [raw = reporter.get()] { raw->run(); }}});
  if (!threads) return threads.error();
  reporter->thread_ = std::move(threads->front());
  return reporter;
}

Reporter::~Reporter() {
  if (!thread_.joinable()) return;
  (void)eventfd_write(stop_.fd(), 1);
  thread_.join();
}

void Reporter::run() {
  while (server_.serve_until(base::monotonic_ns() + kReportEveryNs, stop_)) {
    listen();
    watch_book();
    certificates_.look(read_gateway_statuses(directory_, book_));
    each_second_();
    PublishedTroubles::refresh();
  }
}

void Reporter::listen() {
  if (address_.empty() || server_.port() != 0) return;
  const auto listening = server_.listen(address_);
  if (listening) return clear_troubles("metrics_unavailable");
  raise_trouble(
      {.name = "metrics_unavailable",
       .text = listening.error().detail + ". The daemon retries every second. Free that address, "
                                          "or change metrics.address and restart the daemon"},
      {{"error", listening.error().message()}});
}

void Reporter::watch_book() {
  const auto core = api::open_core(directory_, book_, arena::Access::read_only);
  if (!core) return;
  watch_journal(**core);
  const int64_t now_ms = base::monotonic_ns() / base::kNsPerMs;
  if (!address_.empty() && history_.is_due(now_ms))
    history_.add_sample(**core, read_page_context(directory_, book_), now_ms);
}

// Reports a stalled journal whatever the cause, in case no more specific trouble covers it.
void Reporter::watch_journal(const api::Core& core) {
  const commit::Store& store = core.store;
  const Position before = std::exchange(durable_seen_, log::durable_position(store));
  // The last commits of a book that is being rebuilt never become durable in it.
  const bool is_stalled = is_served_here(core) &&
                          api::role_of(core) != arena::ReplicaRole::sealed &&
                          durable_seen_ == before && before.lsn() + 1 < log::log_end(store);
  stalled_polls_ = is_stalled ? stalled_polls_ + 1 : 0;
  if (stalled_polls_ < kStalledPolls) return clear_troubles("journal_stalled");
  raise_trouble({.name = "journal_stalled",
                 .text = std::string("commits have been waiting at least 5 seconds to become "
                                     "durable. Check the journal's disk (dmesg, iostat)") +
                         (store.is_replicated() ? " and the other hosts" : "")});
}

// Scrapers and probes reach a host under many names, so only the page checks the name.
Page Reporter::make_page(const HttpRequest& request) const {
  const std::string& path = request.path;
  if (path == "/healthz") return {.text = "alive\n" + list_troubles_as_text()};
  if (path == "/readyz") return make_readiness_page();
  if (path == "/metrics") return make_figures_page(request);
  if (path != "/ui" && path != "/ui.json" && path != "/ui-history.json")
    return {"404 Not Found", "expected /ui, /metrics, /healthz or /readyz\n"};
  if (!access_.is_own_host(request.host)) return refuse_foreign_host(request.host);
  if (path == "/ui") return make_live_page();
  if (path == "/ui.json") return make_figures_page(request);
  return {.text = history_.format(base::monotonic_ns() / base::kNsPerMs),
          .type = "application/json"};
}

Page Reporter::make_readiness_page() const {
  const std::string troubles = list_troubles_as_text();
  const char* const why =
      explain_not_ready(api::open_core(directory_, book_, arena::Access::read_only));
  if (!why) return {.text = "ready\n" + troubles};
  return {"503 Service Unavailable", std::string("not ready: ") + why + "\n" + troubles};
}

// Returns /metrics or /ui.json. A daemon without a password ignores credentials, because they may
// be meant for a proxy.
Page Reporter::make_figures_page(const HttpRequest& request) const {
  const int64_t began_ns = base::monotonic_ns();
  PageContext context = read_page_context(directory_, book_);
  context.offers_login = access_.has_password();
  context.is_logged_in = access_.is_password(request.password);
  if (context.offers_login && !request.password.empty() && !context.is_logged_in)
    return refuse_wrong_password();
  const auto opened = api::open_core(directory_, book_, arena::Access::read_only);
  const std::shared_ptr<api::Core> core = opened ? *opened : nullptr;
  if (request.path == "/metrics")
    return {.text = scrapes_->complete(format_metrics(book_, core, context), began_ns)};
  context.room = read_host_capacity(directory_, journal_directory_);
  context.memory_bytes_max = memory_bytes_max_;
  return make_live_state(book_, core, context, history_, explain_not_ready(opened));
}

// Returns null if the host is ready.
const char* Reporter::explain_not_ready(const Result<std::shared_ptr<api::Core>>& core) const {
  if (!core) return code_text(core.error().code);
  if (const char* const why = why_not_ready(**core)) return why;
  if (stalled_polls_ >= kStalledPolls) return "the journal is stalled";
  // With one of these, a load balancer does better to send its clients to another host.
  for (const Trouble& trouble : standing_troubles())
    for (const char* name :
         {"not_a_member", "disk_stalled", "catch_up_failing", "host_lagging", "audit_failed"})
      if (trouble.name == name) return name;
  return nullptr;
}

}  // namespace casbook::daemon
