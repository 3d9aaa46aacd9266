// Parses TCP addresses and listens on them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <netinet/in.h>

#include "arena/os_file.h"

namespace casbook::daemon {

struct ListenAddress {
  union {
    sockaddr_in6 v6{};
    sockaddr_in v4;
  };
  uint16_t port = 0;
  bool is_v6 = false, is_loopback = false;
};

// Parses "10.0.0.1:9464", "[::1]:9464" or "localhost:9464" (127.0.0.1), without any name lookup.
std::optional<ListenAddress> parse_listen_address(const std::string& text);
// Returns a non-blocking listening socket. Errors: bad_argument, io_error.
Result<arena::OsFile> listen_at(const std::string& text);
// Returns whether `text` is an IP address with a port that no interface of this host has now.
bool is_missing_address(const std::string& text);

}  // namespace casbook::daemon
