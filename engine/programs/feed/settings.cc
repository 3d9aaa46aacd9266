#include "feed/settings.h"

#include <algorithm>
#include <cstdlib>

#include "arena/core_dumps.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"
#include "journal/secret_file.h"
#include "support/listen_address.h"

namespace casbook::feed {

namespace {

constexpr std::chrono::seconds kTimeoutMin{1};
constexpr std::chrono::hours kTimeoutMax{24};  // PostgreSQL and poll() take 31 bits of milliseconds
constexpr std::chrono::seconds kConnectTimeoutMax{10};

std::string read_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value ? value : "";
}

Error refuse_variable(const char* name, const std::string& expected) {
  return base::bad_argument(std::string(name) + ": expected " + expected + ", got " +
                            base::quoted(read_variable(name)));
}

}  // namespace

std::chrono::seconds Settings::connect_timeout() const {
  return std::min(std::chrono::ceil<std::chrono::seconds>(timeout), kConnectTimeoutMax);
}

Result<Settings> read_settings() {
  Settings settings;
  if (const std::string text = read_variable(kTimeoutVariable); !text.empty()) {
    const auto timeout = base::parse_duration(text);
    if (!timeout || *timeout < kTimeoutMin || *timeout > kTimeoutMax)
      return refuse_variable(kTimeoutVariable, "a duration from 1s to 24h");
    settings.timeout = *timeout;
  }
  settings.metrics_address = read_variable(kMetricsVariable);
  if (!settings.metrics_address.empty()) {
    const auto address = daemon::parse_listen_address(settings.metrics_address);
    // Debian builds the HTTP server of prometheus-cpp without IPv6.
    if (!address || address->is_v6 || address->port == 0)
      return refuse_variable(kMetricsVariable, "an IPv4 address and port, such as 127.0.0.1:9465");
  }
  const auto files = tls::read_tls_files("CASBOOK_FEED_TLS_");
  if (!files) return files.error();
  if (auto guarded = journal::guard_secret_file("CASBOOK_FEED_TLS_KEY", files->key); !guarded)
    return guarded.error();
  arena::keep_memory_out_of_core_dumps();  // The target's password may come from a variable.
  settings.tls = *files;
  return settings;
}

}  // namespace casbook::feed
