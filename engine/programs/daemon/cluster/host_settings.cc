#include "daemon/cluster/host_settings.h"

#include <sstream>

#include "base/duration.h"
#include "transport/wire.h"

namespace casbook::daemon {

namespace {

// Only the values are sent, so their order is part of the protocol. Add new ones at the end.
std::vector<std::pair<const char*, std::string>> list_host_settings(const Config& config) {
  const ClusterConfig& cluster = config.cluster;
  return {{"journal.in_memory", config.journal.in_memory ? "true" : "false"},
          {"cluster.election_timeout", base::format_duration(cluster.election_timeout)},
          {"cluster.heartbeat", base::format_duration(cluster.heartbeat)},
          {"cluster.mode", cluster.is_multicast ? "multicast" : "unicast"},
          {"cluster.group", cluster.is_multicast ? cluster.group : ""},
          {"cluster.mtu", std::to_string(cluster.mtu)},
          {"cluster.lag_soft_bytes", std::to_string(cluster.lag_soft_bytes)},
          {"cluster.lag_hard_bytes", std::to_string(cluster.lag_hard_bytes)},
          {"cluster.digest_bytes_per_second", std::to_string(cluster.digest_bytes_per_second)},
          // The default depends on the host's memory.
          {"arena.memory_max",
           config.omits_memory_max ? "default" : std::to_string(config.memory_bytes_max)},
          {"cluster.preferred_leader", std::to_string(cluster.preferred_leader)}};
}

}  // namespace

std::string add_host_settings(std::string text, const Config& config) {
  for (const auto& [key, value] : list_host_settings(config)) {
    if (text.size() + value.size() >= transport::kSettingsBytesMax) break;
    text += ";" + value;
  }
  return text;
}

std::string compare_host_settings(const Config& config, const std::string& theirs) {
  std::istringstream values(theirs);
  values.ignore(transport::kSettingsBytesMax, ';');
  std::ostringstream differences;
  for (const auto& [key, here] : list_host_settings(config)) {
    std::string there;
    std::getline(values, there, ';');
    if (there == here || there.empty() || here.empty()) continue;
    differences << (differences.tellp() > 0 ? ", " : "") << key << " is " << there << " there and "
                << here << " here";
  }
  return differences.str();
}

}  // namespace casbook::daemon
