// The parts of an HTTP request that the daemon's pages depend on.
#pragma once

#include <string>

namespace casbook::daemon {

struct PageRequest {
  std::string method;
  std::string path;      // without the query
  std::string host;      // in lower case and without the port; empty if the request names none
  std::string password;  // from "Authorization: Bearer PASSWORD"; empty without that header
};

// Parses the request line and the headers, and accepts any input. If the target is a whole URL,
// its host takes precedence over the Host header (RFC 9112, section 3.2.2).
PageRequest parse_page_request(const std::string& text);

// Returns a host name in the form that PageRequest::host has.
std::string normalize_host_name(std::string name);

}  // namespace casbook::daemon
