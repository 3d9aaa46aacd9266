// The client's side of TLS 1.2 or later, with a server whose certificate is verified.
#pragma once

#include <memory>
#include <string>

#include <openssl/ssl.h>

#include "tls/tls_files.h"

namespace casbook::tls {

using TlsContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

// Returns the first reason in OpenSSL's error queue, or "", and empties the queue.
std::string take_tls_reason();
// Errors: bad_argument, with the variable whose file cannot be used; no_memory.
Result<TlsContext> make_tls_context(const TlsFiles& files);
// Requires a certificate for `host`. Only a name is also sent as SNI (RFC 6066, section 3).
bool require_tls_host(SSL* session, std::string host);
// Returns why a handshake has refused the server's certificate, or "" if it has not.
std::string describe_refused_certificate(const SSL* session);

}  // namespace casbook::tls
