#include "tls/tls_files.h"

#include <cstdlib>

#include "base/error.h"

namespace casbook::tls {

std::string read_environment(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value ? value : "";
}

Result<TlsFiles> read_tls_files(const std::string& variable_prefix,
                                const ReadVariable& read_variable) {
  const auto read = [&](const char* suffix) { return read_variable(variable_prefix + suffix); };
  TlsFiles files{variable_prefix, read("CA"), read("CERT"), read("KEY")};
  if (files.certificate.empty() == files.key.empty()) return files;
  return base::bad_argument(variable_prefix + "CERT and " + variable_prefix +
                            "KEY: expected both or neither");
}

}  // namespace casbook::tls
