#include "cli/init/certificate_files.h"

#include "base/assert.h"
#include "base/error.h"
#include "cli/gateway_process.h"

namespace casbook::cli {

namespace {

// The command does not link OpenSSL, so the gateway's program does the work.
Result<IssuedCertificate> run_issuer(std::vector<std::string> words) {
  const auto pem = run_gateway_program(std::move(words));
  if (!pem) return pem.error();
  const size_t at = pem->find("-----BEGIN CERTIFICATE-----");
  if (at == std::string::npos)
    return base::error_of(Code::io_error, "casbook-gateway has printed no certificate");
  return IssuedCertificate{.key = pem->substr(0, at), .certificate = pem->substr(at)};
}

std::string strip_port(const std::string& node) {
  const std::string host = node.substr(0, node.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

std::string encode_url_path(const std::string& path) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const unsigned char c : path)
    if (std::isalnum(c) || std::string_view("/._-").find(c) != std::string_view::npos)
      encoded += static_cast<char>(c);
    else
      encoded += {'%', kDigits[c / 16], kDigits[c % 16]};
  return encoded;
}

}  // namespace

Result<std::string> add_authority(NewFiles& files, const std::string& authority) {
  const auto issued = run_issuer({"authority"});
  if (!issued) return issued.error();
  if (auto added = files.add(authority + kAuthorityKeyEnding, issued->key, 0600); !added)
    return added.error();
  if (auto added = files.add(authority + kAuthorityEnding, issued->certificate, 0644); !added)
    return added.error();
  return issued->certificate;
}

Result<IssuedCertificate> issue_certificate(const std::string& authority,
                                            const std::vector<std::string>& hosts) {
  std::vector<std::string> words{"certify", authority + kAuthorityEnding,
                                 authority + kAuthorityKeyEnding};
  words.insert(words.end(), hosts.begin(), hosts.end());
  return run_issuer(std::move(words));
}

Result<void> certify_hosts(NewFiles& files, const std::string& authority, const std::string& stem,
                           const std::vector<std::string>& nodes, std::vector<HostFiles>& hosts) {
  CASBOOK_ASSERT(nodes.size() == hosts.size());
  const auto trusted = add_authority(files, authority);
  if (!trusted) return trusted.error();
  for (size_t i = 0; i < hosts.size(); ++i) {
    auto issued = issue_certificate(authority, {strip_port(nodes[i])});
    if (!issued) return issued.error();
    hosts[i][stem + kAuthorityEnding] = *trusted;
    hosts[i][stem + kCertificateEnding] = std::move(issued->certificate);
    hosts[i][stem + kCertificateKeyEnding] = std::move(issued->key);
  }
  return {};
}

std::vector<std::pair<std::string, std::string>> list_tls_settings(const std::string& files) {
  return {{"tls_certificate", files + kCertificateEnding},
          {"tls_key", files + kCertificateKeyEnding},
          {"peer_ca", files + kAuthorityEnding}};
}

std::string format_tls_url(const std::vector<std::string>& gateways, const std::string& authority) {
  std::string list;
  for (const std::string& gateway : gateways) list += (list.empty() ? "" : ",") + gateway;
  return "rediss://" + list + "?ca=" + encode_url_path(authority + kAuthorityEnding);
}

}  // namespace casbook::cli
