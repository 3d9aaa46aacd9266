// The files of a book's certificate authority and of its gateways' certificates. An `authority` is
// the path of the authority's two files without their endings.
#pragma once

#include "cli/init/new_files.h"
#include "cli/init/recommended_config.h"

namespace casbook::cli {

constexpr const char* kAuthorityEnding = ".ca.pem";
constexpr const char* kAuthorityKeyEnding = ".ca.key";  // which no gateway needs
constexpr const char* kCertificateEnding = ".tls.pem";
constexpr const char* kCertificateKeyEnding = ".tls.key";

struct IssuedCertificate {
  std::string key;  // in PEM, as the next
  std::string certificate;
};

// Writes the files of a new authority, and returns its certificate.
// Errors: file_exists, io_error, and those of a disk.
Result<std::string> add_authority(NewFiles& files, const std::string& authority);

// Issues a certificate for these names and IP addresses. Errors: bad_argument, io_error.
Result<IssuedCertificate> issue_certificate(const std::string& authority,
                                            const std::vector<std::string>& hosts);

// Writes a new authority, and gives each of `hosts` the authority's certificate, and a certificate
// and key for its entry in `nodes`. The names of these files begin with `stem`.
Result<void> certify_hosts(NewFiles& files, const std::string& authority, const std::string& stem,
                           const std::vector<std::string>& nodes, std::vector<HostFiles>& hosts);

// Returns the keys of [gateway] that name the installed files, whose paths begin with `files`.
std::vector<std::pair<std::string, std::string>> list_tls_settings(const std::string& files);

// Returns the URL by which a client reaches these gateways, each given as HOST:PORT.
std::string format_tls_url(const std::vector<std::string>& gateways, const std::string& authority);

}  // namespace casbook::cli
