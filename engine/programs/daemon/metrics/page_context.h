// What the page and the metrics show in addition to the contents of the book's file.
#pragma once

#include <string>
#include <vector>

#include "daemon/metrics/gateway_status.h"
#include "daemon/metrics/host_capacity.h"

namespace casbook::daemon {

struct PageContext {
  std::string cluster_id{};  // empty on a single host
  std::vector<GatewayStatus> gateways{};
  HostCapacity room{};
  uint64_t memory_bytes_max = 0;  // arena.memory_max
  bool offers_login = false;
  bool is_logged_in = false;  // only then may the names and values of leases be shown
};

// Sets the cluster.id that the pages of this process report. It changes when a single host grows
// into a cluster. Thread-safe.
void publish_cluster_id(const std::string& id);

// Returns the context of a request that has not logged in.
PageContext read_page_context(const std::string& directory, const std::string& book);

// Returns the open connections of all gateways.
uint64_t count_gateway_clients(const PageContext& context);

}  // namespace casbook::daemon
