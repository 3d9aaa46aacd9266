#include "cli/init/init_files.h"

#include <fstream>
#include <sstream>

#include <sodium.h>

#include "base/error.h"
#include "base/quote.h"
#include "base/shell_word.h"
#include "gateway/protocol/passwords.h"
#include "shared/output.h"
#include "support/listen_address.h"

namespace casbook::cli {

namespace {

constexpr uint16_t kPortsTried = 100;

Result<GatewayLogin> generate_login() {
  if (sodium_init() < 0)
    return base::error_of(
        Code::io_error,
        "cannot generate a password, because libsodium has no source of randomness");
  std::array<unsigned char, 16> random{};
  randombytes_buf(random.data(), random.size());
  std::array<char, 2 * random.size() + 1> text{};
  sodium_bin2hex(text.data(), text.size(), random.data(), random.size());
  const auto hash = gateway::hash_password(text.data());
  if (!hash) return hash.error();
  return GatewayLogin{.password = text.data(), .hash = *hash};
}

std::vector<std::string> read_configs(const std::filesystem::path& folder) {
  std::vector<std::string> configs;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    const bool is_example = entry.path().stem() == "casbook";
    if (entry.path().extension() != ".toml" || is_example || !entry.is_regular_file(ignored))
      continue;
    std::ostringstream text;
    text << std::ifstream(entry.path()).rdbuf();
    configs.push_back(text.str());
  }
  return configs;
}

// Returns the configurations that --local has written. Unlike those for other machines, they name
// their own directory.
std::vector<std::string> read_local_host_configs(const std::filesystem::path& folder) {
  std::vector<std::string> configs;
  std::error_code ignored;
  for (const auto& trial : std::filesystem::directory_iterator(folder, ignored)) {
    if (!trial.path().native().ends_with("-hosts")) continue;
    for (const auto& host : std::filesystem::directory_iterator(trial, ignored))
      for (const std::string& config : read_configs(host))
        if (config.contains(host.path().native())) configs.push_back(config);
  }
  return configs;
}

}  // namespace

Result<GatewayLogins> generate_logins() {
  const auto payer = generate_login();
  const auto admin = payer ? generate_login() : payer;
  if (!admin) return admin.error();
  return GatewayLogins{*payer, *admin};
}

std::filesystem::path absolute_path(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::absolute(path.empty() ? "." : path, ignored).lexically_normal();
}

std::string short_shell_path(const std::string& path) {
  const std::string here = absolute_path("");
  return base::shell_path(here != "/" && path.starts_with(here) ? path.substr(here.size()) : path);
}

uint16_t choose_port(uint16_t usual, const std::filesystem::path& folder) {
  std::string others;
  for (const std::string& config : read_configs(folder)) others += config;
  for (const std::string& config : read_local_host_configs(folder)) others += config;
  for (uint16_t port = usual; port < usual + kPortsTried; ++port) {
    const std::string end = ":" + std::to_string(port);
    if (!others.contains(end + '"') && daemon::listen_at("127.0.0.1" + end)) return port;
  }
  return usual;
}

Result<void> check_path_text(const std::string& option, const std::string& path) {
  if (Json::accept('"' + path + '"') && !path.contains('\\')) return {};
  return base::bad_argument(option +
                            ": expected a path in UTF-8 without quotes or backslashes, got " +
                            base::quoted(path));
}

}  // namespace casbook::cli
