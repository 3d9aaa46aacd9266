#include "tls/tls_files.h"

#include <cstdlib>

#include "base/error.h"

namespace casbook::tls {

Result<TlsFiles> read_tls_files(const std::string& variable_prefix) {
  const auto read = [&](const char* suffix) -> std::string {
    const char* const value = std::getenv((variable_prefix + suffix).c_str());
    return value ? value : "";
  };
  TlsFiles files{variable_prefix, read("CA"), read("CERT"), read("KEY")};
  if (files.certificate.empty() == files.key.empty()) return files;
  return base::bad_argument(variable_prefix + "CERT and " + variable_prefix +
                            "KEY: expected both or neither");
}

}  // namespace casbook::tls
