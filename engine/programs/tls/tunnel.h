// Copies bytes between a client's plain socket and a TLS connection to its server.
#pragma once

#include "tls/tls_files.h"

namespace casbook::tls {

struct TunnelEnds {
  int client = -1;
  int server = -1;  // It is already connected.
  int errors = -1;
};

// Blocks until the client closes its socket, and then returns true. After any other end, `errors`
// gets the name of an error code and the reason. Nothing reaches the server before its certificate
// is verified for `host`. The caller must block or ignore SIGPIPE. Another thread may fork.
bool run_tunnel(const TunnelEnds& ends, const std::string& host, const Result<TlsFiles>& files);

}  // namespace casbook::tls
