#include "feed/metrics.h"

#include <vector>

#include <prometheus/metric_family.h>

#include "base/error.h"
#include "feed/settings.h"
#include "support/listen_address.h"

namespace casbook::feed {

namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;

class FeedFigures final : public prometheus::Collectable {
 public:
  FeedFigures(std::string book, const Progress& progress)
      : book_(std::move(book)), progress_(progress) {}

  std::vector<MetricFamily> Collect() const override {
    const Progress::Report report = progress_.report();
    std::vector<MetricFamily> families{
        make_family("lag_seconds", "Time since the target was last known to be up to date",
                    static_cast<double>(report.lag_ns) / 1e9),
        make_family("standby", "1 while another feed writes to the target",
                    report.is_standby ? 1 : 0),
        make_family("errors_total", "Errors after which the feed has retried",
                    static_cast<double>(report.error_count))};
    if (report.lag_records)
      families.push_back(make_family("lag_records", "Durable records that the target lacks",
                                     static_cast<double>(*report.lag_records)));
    return families;
  }

 private:
  MetricFamily make_family(const std::string& name, const char* help, double value) const {
    const bool is_counter = name.ends_with("_total");
    prometheus::ClientMetric metric;
    metric.label.push_back({"book", book_});
    (is_counter ? metric.counter.value : metric.gauge.value) = value;
    return {.name = "casbook_feed_" + name,
            .help = help,
            .type = is_counter ? MetricType::Counter : MetricType::Gauge,
            .metric = {metric}};
  }

  const std::string book_;
  const Progress& progress_;
};

}  // namespace

Result<MetricsServer> serve_metrics(const std::string& address, const std::string& book,
                                    const Progress& progress) {
  const auto refuse = [](const std::string& why) {
    return base::error_of(Code::io_error, std::string(kMetricsVariable) + ": " + why);
  };
  // The exposer does not say why it cannot listen, so the address is tried here first.
  if (const auto probe = daemon::listen_at(address); !probe) return refuse(probe.error().detail);
  const std::string numeric =
      address.starts_with("localhost:") ? "127.0.0.1" + address.substr(address.find(':')) : address;
  // A client that sends nothing occupies one thread until the request times out.
  const std::vector<std::string> options{"listening_ports",    numeric, "num_threads", "8",
                                         "request_timeout_ms", "5000"};
  try {
    MetricsServer server{.figures = std::make_shared<FeedFigures>(book, progress),
                         .exposer = std::make_unique<prometheus::Exposer>(options)};
    server.exposer->RegisterCollectable(server.figures);
    return server;
  } catch (const std::runtime_error& failure) {
    return refuse("cannot serve on " + address + ": " + failure.what());
  }
}

}  // namespace casbook::feed
