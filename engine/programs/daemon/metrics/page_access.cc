#include "daemon/metrics/page_access.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <system_error>

#include <fcntl.h>
#include <sodium.h>

#include "base/error.h"
#include "base/quote.h"
#include "daemon/metrics/page_server.h"
#include "journal/secret_file.h"
#include "support/listen_address.h"

namespace casbook::daemon {

namespace {

// The server does not limit the rate of attempts, so a short password could be guessed.
constexpr size_t kPagePasswordBytesMin = 16, kPagePasswordBytesMax = 256;

Result<std::string> read_page_password(const std::string& path) {
  if (auto guarded = journal::guard_secret_file("metrics.password_file", path); !guarded)
    return guarded.error();
  const arena::OsFile file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  std::string password(2 * kPagePasswordBytesMax, '\0');
  const ssize_t bytes = file.is_open() ? read(file.fd(), password.data(), password.size()) : -1;
  if (bytes < 0) {
    const std::string reason = std::generic_category().message(errno);
    return base::bad_argument("metrics.password_file: expected a readable file, got " +
                              base::quoted(path) + " (" + reason + ")");
  }
  password.resize(static_cast<size_t>(bytes));
  password.erase(password.find_last_not_of("\r\n") + 1);
  const bool is_printable =
      std::ranges::all_of(password, [](char c) { return c > ' ' && c <= '~'; });
  if (!is_printable || password.size() < kPagePasswordBytesMin ||
      password.size() > kPagePasswordBytesMax)
    return base::bad_argument(
        "metrics.password_file: expected one line of 16 to 256 ASCII characters without spaces "
        "in " +
        base::quoted(path) + ". Create one with `openssl rand -hex 16`");
  return password;
}

}  // namespace

Result<PageAccess> PageAccess::load(const MetricsConfig& config) {
  PageAccess access;
  char machine[HOST_NAME_MAX + 1] = {};
  if (gethostname(machine, HOST_NAME_MAX) == 0)
    access.hosts_.push_back(normalize_host_name(machine));
  for (const std::string& name : config.hosts) access.hosts_.push_back(normalize_host_name(name));
  if (config.password_file.empty()) return access;
  auto password = read_page_password(config.password_file);
  if (!password) return password.error();
  access.password_ = std::move(*password);
  return access;
}

bool PageAccess::is_own_host(const std::string& host) const {
  // A listen address is an IP address or localhost, with a port.
  if (host.empty() || parse_listen_address(host + ":80")) return true;
  return std::ranges::count(hosts_, host) != 0;
}

bool PageAccess::is_password(const std::string& text) const {
  return has_password() && text.size() == password_.size() &&
         sodium_memcmp(text.data(), password_.data(), text.size()) == 0;
}

}  // namespace casbook::daemon
