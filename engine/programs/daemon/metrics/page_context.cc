#include "daemon/metrics/page_context.h"

#include <mutex>

namespace casbook::daemon {

namespace {

struct PublishedClusterId {
  std::mutex mutex;
  std::string id;
} published_cluster_id;

std::string read_cluster_id() {
  const std::lock_guard lock(published_cluster_id.mutex);
  return published_cluster_id.id;
}

}  // namespace

void publish_cluster_id(const std::string& id) {
  const std::lock_guard lock(published_cluster_id.mutex);
  published_cluster_id.id = id;
}

PageContext read_page_context(const std::string& directory, const std::string& book) {
  return {.cluster_id = read_cluster_id(), .gateways = read_gateway_statuses(directory, book)};
}

uint64_t count_gateway_clients(const PageContext& context) {
  uint64_t clients = 0;
  for (const GatewayStatus& gateway : context.gateways) clients += gateway.get("connected_clients");
  return clients;
}

}  // namespace casbook::daemon
