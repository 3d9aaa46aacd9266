// What `casbook init` needs for a single host and for a cluster alike.
#pragma once

#include <filesystem>

#include "cli/init/new_files.h"
#include "cli/init/recommended_config.h"

namespace casbook::cli {

constexpr const char* kServiceJournals = "/var/lib/casbook/";

struct InitArguments {
  std::string book, directory;
  std::vector<std::string> nodes;
  std::optional<std::string> grown_config;
  bool is_gateway_public = false;
  bool is_local = false;
};

struct GatewayLogin {
  std::string password, hash;
};

struct GatewayLogins {
  GatewayLogin payer;
  GatewayLogin admin;

  std::string format_users_file(const HostPlan& plan) const {
    return format_users(plan, payer.hash, admin.hash);
  }
  Result<void> add_password_files(NewFiles& files, const std::string& stem) const {
    if (auto added = files.add(stem + kPayerEnding, payer.password + "\n", 0600); !added)
      return added;
    return files.add(stem + kAdminEnding, admin.password + "\n", 0600);
  }
};

// Draws the two passwords. Errors: io_error, no_memory.
Result<GatewayLogins> generate_logins();

std::filesystem::path absolute_path(const std::string& path);
// Returns the path as a word for a shell, relative if it is in the current directory.
std::string short_shell_path(const std::string& path);
// Refuses a path that a configuration cannot contain as it is. Errors: bad_argument.
Result<void> check_path_text(const std::string& option, const std::string& path);

// Returns the first port from `usual` on that is free, and that no configuration in `folder` has.
uint16_t choose_port(uint16_t usual, const std::filesystem::path& folder);

}  // namespace casbook::cli
