// Derives the files of a cluster from those of a single host, for `casbook init --grow`.
//
// The single host becomes node 1. Every host gets join = true, so that none can found an empty
// cluster, not even node 1 without its journal. Every host also gets the single host's
// configuration with its comments. Only [cluster], the addresses to listen on and new certificates
// differ.
#pragma once

#include <filesystem>
#include <set>

#include <casbook/result.h>

#include "cli/init/recommended_config.h"

namespace casbook::cli {

struct GrownCluster {
  std::filesystem::path config_file;  // the same on every host
  std::string key_file;
  std::vector<HostFiles> hosts;    // without the key
  std::set<std::string> warnings;  // of what is left for the operator to do
  // The gateways' port, like ":7379", if the configurations name certificates that are to be
  // issued.
  std::optional<std::string> tls_port{};
};

// Reads the configuration at the absolute `path`, and writes nothing. Of `plan`, it uses the book,
// the nodes and is_gateway_public. Errors: bad_argument, file_exists, and those of reading a file.
Result<GrownCluster> derive_cluster(const std::filesystem::path& path, HostPlan plan);

}  // namespace casbook::cli
