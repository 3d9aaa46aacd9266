// Sockets that do not block, and the child process that carries one through TLS.
#pragma once

#include "arena/os_file.h"
#include "client/wire/gateway_url.h"

namespace casbook::client {

using SocketAddress = std::vector<char>;  // the bytes of a sockaddr

Error socket_failure(int error_number);
// Without `may_block`, it fails for a host that is not a numeric address or a path.
Result<std::vector<SocketAddress>> resolve_address(const GatewayAddress& address, bool may_block);
// Call check_connected() when the socket has become writable.
Result<arena::OsFile> start_connecting(const SocketAddress& address);
Result<void> check_connected(const arena::OsFile& socket);

// The program casbook-tls, which keeps OpenSSL out of the library. It gets only its three
// descriptors, and the variables that were read with the URL.
class TlsTunnel {
 public:
  TlsTunnel() = default;
  TlsTunnel(const TlsTunnel&) = delete;
  ~TlsTunnel();

  // Replaces the connected socket by one to the child.
  Result<void> start(arena::OsFile& socket, std::string host, std::vector<std::string> environment);
  // Returns why the child has closed its socket, if it has said so.
  std::optional<Error> read_failure() const;

 private:
  arena::OsFile errors_;
  pid_t child_ = -1;
};

}  // namespace casbook::client
