// Serves the feed's progress to Prometheus at /metrics, from threads of its own.
#pragma once

#include <memory>
#include <string>

#include <prometheus/exposer.h>

#include "feed/progress.h"

namespace casbook::feed {

// Serves until it is destroyed.
struct MetricsServer {
  std::shared_ptr<prometheus::Collectable> figures;
  std::unique_ptr<prometheus::Exposer> exposer;
};

// Preconditions: read_settings() has accepted `address`, and `progress` outlives the server.
// Errors: io_error, if the address is in use or does not belong to this host.
Result<MetricsServer> serve_metrics(const std::string& address, const std::string& book,
                                    const Progress& progress);

}  // namespace casbook::feed
