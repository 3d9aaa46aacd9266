// A connected socket that does not block, with or without TLS.
#pragma once

#include <memory>

#include <openssl/types.h>

#include "arena/os_file.h"
#include "gateway/protocol/config.h"

namespace casbook::gateway {

using TlsContext = std::shared_ptr<SSL_CTX>;

// Returns null where no TLS is configured. bad_argument names the file and OpenSSL's reason.
Result<TlsContext> load_tls(const ServerTlsFiles& files);
// Returns the context for links to other gateways, or null if neither a certificate nor
// `authorities` is configured. Without `authorities`, it trusts those of the system.
Result<TlsContext> load_client_tls(const ServerTlsFiles& files, const std::string& authorities);

class Channel {
 public:
  // A transfer of no bytes that has not ended means that the socket is not ready.
  struct Transfer {
    size_t bytes = 0;
    bool has_ended = false;
    const char* handshake_failure = nullptr;  // set if read() failed in the TLS handshake
  };

  Channel(arena::OsFile socket, SSL_CTX* tls);
  // Creates the client side, which expects a certificate for `host`.
  Channel(arena::OsFile socket, SSL_CTX* tls, const std::string& host);

  int fd() const { return socket_.fd(); }
  // Precondition: the buffer fits a TLS record (16 KiB), so no bytes stay hidden from epoll.
  Transfer read(std::span<char> buffer);
  // After a partial write, the next call must begin with all the remaining bytes.
  Transfer write(std::string_view bytes);
  // Returns whether read() goes on only when the socket is writable, as a handshake may.
  bool must_write_to_read() const { return must_write_to_read_; }
  bool must_read_to_write() const;
  // Returns ": " and why the peer's certificate was refused, or nothing.
  std::string describe_failure() const;
  // Shuts down the sending side. Afterwards read() returns raw bytes, without decrypting them.
  void end_writing();
  // Returns the common name of the client's verified certificate, or an empty string.
  std::string certified_name() const;
  // Returns why `tls` refuses the client's certificate, or null. If the client has not shown one
  // yet, its handshake will be judged by `tls`. Precondition: `tls` requires client certificates.
  const char* verify_client_again(SSL_CTX* tls);

 private:
  arena::OsFile socket_;
  std::unique_ptr<SSL, void (*)(SSL*)> tls_;
  bool must_write_to_read_ = false;
};

}  // namespace casbook::gateway
