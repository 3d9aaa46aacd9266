// Carries a connection through TLS. The client talks plain text to the other end of a socket pair.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "arena/os_file.h"

namespace casbook::client {

// What runs tls/tunnel.h. Destroying it ends the tunnel, and closes the connection to the server.
//
// The installed library starts the program casbook-tls (tls_process.cc), so that it needs no
// OpenSSL. The library in a jar or a wheel has no program beside it, so it contains OpenSSL and
// starts a thread (bindings/bundle/tls_thread.cc). Each library links one of the two.
class TunnelRunner {
 public:
  struct Ends {
    arena::OsFile client;
    arena::OsFile server;
    arena::OsFile errors;
  };

  // `environment` has all settings of the tunnel, as NAME=VALUE.
  static Result<std::unique_ptr<TunnelRunner>> start(Ends ends, std::string host,
                                                     std::vector<std::string> environment);
  virtual ~TunnelRunner() = default;
};

std::optional<Code> find_code(std::string_view name);

class TlsTunnel {
 public:
  // Replaces the connected socket by one to the tunnel.
  Result<void> start(arena::OsFile& socket, std::string host, std::vector<std::string> environment);
  // Returns why the tunnel has closed its socket, if it has said so.
  std::optional<Error> read_failure() const;

 private:
  arena::OsFile errors_;
  std::unique_ptr<TunnelRunner> runner_;
};

}  // namespace casbook::client
