// Decides under which host names the page is served, and which requests have logged in.
//
// A web site can make its own name resolve to this host, and then read the page through a visitor's
// browser (DNS rebinding). Such a request carries the site's name in its Host header.
#pragma once

#include <string>
#include <vector>

#include "maintenance/host/config.h"

namespace casbook::daemon {

class PageAccess {
 public:
  // Reads the password file once, so that no request waits for a disk.
  // Errors: bad_argument, which names the key.
  static Result<PageAccess> load(const MetricsConfig& config);

  // Returns true for an IP address, localhost, this machine's name and the names in metrics.hosts.
  // It also accepts an empty name, because a browser always sends one.
  bool is_own_host(const std::string& host) const;
  bool has_password() const { return !password_.empty(); }
  // Returns false if there is no password. The time taken does not reveal how much of it matched.
  bool is_password(const std::string& text) const;

 private:
  std::vector<std::string> hosts_;
  std::string password_;
};

}  // namespace casbook::daemon
