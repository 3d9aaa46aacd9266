// A minimal HTTP server for scrapers and health probes: GET and HEAD, one request per connection.
//
// One thread serves all connections without blocking, so neither a stalled client nor a limit on
// threads makes the metrics unavailable. A connection is closed after kPatienceNs, or earlier if it
// is the oldest and a new one needs its slot.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "arena/os_file.h"

namespace casbook::daemon {

// The parts of an HTTP request that the daemon's pages depend on.
struct HttpRequest {
  std::string method;
  std::string path;      // without the query
  std::string host;      // in lower case and without the port; empty if the request names none
  std::string password;  // from "Authorization: Bearer PASSWORD"; empty without that header
};

// Parses the request line and the headers, and accepts any input. If the target is a whole URL,
// its host takes precedence over the Host header (RFC 9112, section 3.2.2).
HttpRequest parse_http_request(const std::string& text);

// Returns a host name in the form that HttpRequest::host has.
std::string normalize_host_name(std::string name);

struct Page {
  const char* status = "200 OK";
  std::string text;
  const char* type = "text/plain; version=0.0.4";
  const char* headers = "";  // additional headers, each ending in CRLF
};

// Not thread-safe.
class PageServer {
 public:
  static constexpr size_t kConnectionsMax = 16;  // a quarter of the minimum descriptor limit
  static constexpr size_t kRequestBytesMax = 16 * 1024;
  static constexpr int64_t kPatienceNs = 5'000'000'000;

  using Pages = std::function<Page(const HttpRequest&)>;
  explicit PageServer(Pages pages) : pages_(std::move(pages)) {}

  Result<void> listen(const std::string& address);
  // Returns the port that it listens at, or 0.
  uint16_t port() const;
  // Serves until that time of the monotonic clock. Returns false as soon as `stop` is readable.
  bool serve_until(int64_t until_ns, const arena::OsFile& stop);

 private:
  struct Client {
    arena::OsFile socket;
    int64_t until_ns = 0;
    std::string request{}, unsent{};
  };
  bool accept_client();
  bool advance(Client& client) const;
  std::string answer(const std::string& text) const;

  const Pages pages_;
  arena::OsFile listener_;
  std::deque<Client> clients_;  // oldest first
};

}  // namespace casbook::daemon
