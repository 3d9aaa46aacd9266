// The PEM files of a TLS client, which environment variables name.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::tls {

// Where the system keeps its certificate authorities.
struct SystemAuthorities {
  std::string file;
  std::string folders;  // separated by colons
};

// Each path may be empty.
struct TlsFiles {
  std::string variable_prefix;  // followed by CA, CERT and KEY
  std::string authority;        // replaces the system's certificate authorities
  std::string certificate;      // identifies the client to the server
  std::string key;
  // It is set if OpenSSL is not the system's, whose defaults and configuration then do not apply.
  std::optional<SystemAuthorities> system{};
};

// Returns the value of a variable, or "".
using ReadVariable = std::function<std::string(const std::string& name)>;
std::string read_environment(const std::string& name);

// Treats an empty variable as unset. Errors: bad_argument for a certificate without its key.
Result<TlsFiles> read_tls_files(const std::string& variable_prefix,
                                const ReadVariable& read_variable = read_environment);

}  // namespace casbook::tls
