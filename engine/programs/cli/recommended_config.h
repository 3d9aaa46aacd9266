// The configuration that `casbook init` writes. A new recommended setting goes here and not into
// the defaults, so that existing configurations keep their behaviour.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace casbook::cli {

// The files with the passwords of the gateway's two users end in these.
constexpr const char* kPayerEnding = ".password";
constexpr const char* kAdminEnding = ".admin-password";
constexpr const char* kMarkerEnding = ".served";  // for journal.marker_file

struct HostPlan {
  std::string book;
  std::string arena_directory, journal_directory;
  std::string files;            // the path of the configuration without ".toml"
  bool is_for_service = false;  // the book belongs to the user and the group casbook
  uint16_t metrics_port = 9464, gateway_port = 7379;
  std::vector<std::string> nodes{};  // "10.0.0.1:7400"; empty for a single host
  size_t node = 0;                   // this host among them, from 1
  uint64_t book_memory_bytes = 0;    // from which the limits follow
};

// Returns the memory that a book in this directory may count on: half of this host's, or the size
// of the file system if that is less.
uint64_t find_book_memory(const std::string& arena_directory);
// Returns the TOML text, with comments.
std::string format_config(const HostPlan& plan);
// Returns the gateway's file of users.
std::string format_users(const HostPlan& plan, const std::string& payer_hash,
                         const std::string& admin_hash);

}  // namespace casbook::cli
