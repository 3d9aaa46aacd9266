// The settings that the feed reads from its environment, which is how its systemd unit passes them.
#pragma once

#include <chrono>
#include <string>

#include <casbook/result.h>

namespace casbook::feed {

constexpr const char* kTimeoutVariable = "CASBOOK_FEED_TIMEOUT";
constexpr const char* kMetricsVariable = "CASBOOK_FEED_METRICS";
constexpr const char* kAuthorityVariable = "CASBOOK_FEED_TLS_CA";
constexpr const char* kCertificateVariable = "CASBOOK_FEED_TLS_CERT";
constexpr const char* kKeyVariable = "CASBOOK_FEED_TLS_KEY";

// The paths of PEM files for rediss://. Each may be empty.
struct TlsFiles {
  std::string authority;    // replaces the system's certificate authorities
  std::string certificate;  // identifies the feed to the server
  std::string key;
};

struct Settings {
  // How long the target may take for one statement or command.
  std::chrono::milliseconds timeout{30'000};
  std::string metrics_address;  // empty: no metrics are served
  TlsFiles tls;

  // Returns how long one server may take to accept a connection.
  std::chrono::seconds connect_timeout() const;
};

// Treats an empty variable as unset. Errors: bad_argument, with the name of the variable.
Result<Settings> read_settings();

}  // namespace casbook::feed
