// The configuration that `casbook init` writes. It names what belongs to this host or book, and
// leaves every other key to its default.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace casbook::cli {

// The files with the passwords of the gateway's two users end in these.
constexpr const char* kPayerEnding = ".password";
constexpr const char* kAdminEnding = ".admin-password";
constexpr const char* kKeyEnding = ".key";  // for cluster.key_file

constexpr uint16_t kMetricsPort = 9464;
constexpr uint16_t kGatewayPort = 7379;

// The text of each file that one host installs, by the file's name.
using HostFiles = std::map<std::string, std::string>;

struct HostPlan {
  std::string book;
  std::string arena_directory, journal_directory;
  std::string files;            // the path of the configuration without ".toml"
  bool is_for_service = false;  // the book belongs to the user and the group casbook
  uint16_t metrics_port = kMetricsPort, gateway_port = kGatewayPort;
  std::vector<std::string> nodes{};  // "10.0.0.1:7400"; empty for a single host
  size_t node = 0;                   // this host among them, from 1
  uint64_t book_memory_bytes = 0;    // from which the limits follow
  uint64_t book_count = 1;           // of the books that share the file system in memory
  bool is_joining = false;
  bool has_certificate = false;              // which only a public gateway uses
  bool is_gateway_public = false;            // it also listens on this host's address in `nodes`
  std::vector<std::string> gateway_peers{};  // "1=127.0.0.1:7379"

  const std::string& own_address() const { return nodes.at(node - 1); }
};

// Returns the TOML text, with comments.
std::string format_config(const HostPlan& plan);
// Returns only the table [cluster] of that text.
std::string format_cluster_table(const HostPlan& plan);
std::string format_toml_list(const std::vector<std::string>& texts);
// Returns the gateway's file of users.
std::string format_users(const HostPlan& plan, const std::string& payer_hash,
                         const std::string& admin_hash);

}  // namespace casbook::cli
