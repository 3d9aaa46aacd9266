// The PEM files of a TLS client, which environment variables name.
#pragma once

#include <string>

#include <casbook/result.h>

namespace casbook::tls {

// Each path may be empty.
struct TlsFiles {
  std::string variable_prefix;  // followed by CA, CERT and KEY
  std::string authority;        // replaces the system's certificate authorities
  std::string certificate;      // identifies the client to the server
  std::string key;
};

// Treats an empty variable as unset. Errors: bad_argument for a certificate without its key.
Result<TlsFiles> read_tls_files(const std::string& variable_prefix);

}  // namespace casbook::tls
