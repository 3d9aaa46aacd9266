// The settings that the feed reads from its environment, which is how its systemd unit passes them.
#pragma once

#include <chrono>
#include <string>

#include <casbook/result.h>

#include "tls/tls_files.h"

namespace casbook::feed {

constexpr const char* kTimeoutVariable = "CASBOOK_FEED_TIMEOUT";
constexpr const char* kMetricsVariable = "CASBOOK_FEED_METRICS";

struct Settings {
  // How long the target may take for one statement or command.
  std::chrono::milliseconds timeout{30'000};
  std::string metrics_address;  // empty: no metrics are served
  tls::TlsFiles tls;

  // Returns how long one server may take to accept a connection.
  std::chrono::seconds connect_timeout() const;
};

// Treats an empty variable as unset. Errors: bad_argument, with the name of the variable.
Result<Settings> read_settings();

}  // namespace casbook::feed
