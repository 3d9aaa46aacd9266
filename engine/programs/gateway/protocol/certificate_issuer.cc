#include "gateway/protocol/certificate_issuer.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sodium.h>

#include "base/error.h"
#include "base/quote.h"
#include "journal/secret_file.h"

namespace casbook::gateway {

namespace {

constexpr int kAuthorityDays = 20 * 365;
constexpr int kHostCertificateDays = 5 * 365;
constexpr int kBackdatedDays = 1;  // for hosts whose clocks are behind
constexpr int kSerialBits = 127;

template <class T>
using OpenSslObject = std::unique_ptr<T, void (*)(T*)>;

struct CertifiedKey {
  OpenSslObject<EVP_PKEY> key{nullptr, EVP_PKEY_free};
  OpenSslObject<X509> certificate{nullptr, X509_free};
};

struct CertificateProfile {
  std::string common_name;
  int days = 0;
  std::vector<std::pair<int, std::string>> extensions;  // in the syntax of x509v3_config(5)
};

Error issuing_error() {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  return base::error_of(Code::io_error, std::string("OpenSSL cannot issue a certificate: ") +
                                            (reason ? reason : "unknown error"));
}

bool set_subject_and_dates(X509* certificate, const CertificateProfile& profile) {
  const OpenSslObject<BIGNUM> serial(BN_new(), BN_free);
  const auto* const name = reinterpret_cast<const unsigned char*>(profile.common_name.c_str());
  return serial && BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) &&
         X509_set_version(certificate, X509_VERSION_3) == 1 &&
         X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                    MBSTRING_UTF8, name, -1, -1, 0) == 1 &&
         X509_time_adj_ex(X509_getm_notBefore(certificate), -kBackdatedDays, 0, nullptr) &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), profile.days, 0, nullptr);
}

bool sign_certificate(X509* certificate, const CertificateProfile& profile,
                      const CertifiedKey& issuer) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer.certificate.get(), certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : profile.extensions) {
    const OpenSslObject<X509_EXTENSION> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, id, value.c_str()), X509_EXTENSION_free);
    if (!extension || X509_add_ext(certificate, extension.get(), -1) != 1) return false;
  }
  const ASN1_TIME* const last = X509_get0_notAfter(issuer.certificate.get());
  const bool outlasts_issuer = ASN1_TIME_compare(X509_get0_notAfter(certificate), last) > 0;
  return (!outlasts_issuer || X509_set1_notAfter(certificate, last) == 1) &&
         X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate.get())) == 1 &&
         X509_sign(certificate, issuer.key.get(), nullptr) > 0;
}

// Without an authority, the certificate signs itself. Every TLS library knows the curve P-256.
Result<std::string> issue_certified_key(const CertificateProfile& profile,
                                        const CertifiedKey* authority) {
  CertifiedKey issued;
  issued.key.reset(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  issued.certificate.reset(X509_new());
  X509* const certificate = issued.certificate.get();
  EVP_PKEY* const key = issued.key.get();
  const OpenSslObject<BIO> pem(BIO_new(BIO_s_mem()), BIO_vfree);
  if (!key || !certificate || !pem || X509_set_pubkey(certificate, key) != 1 ||
      !set_subject_and_dates(certificate, profile) ||
      !sign_certificate(certificate, profile, authority ? *authority : issued) ||
      PEM_write_bio_PrivateKey(pem.get(), key, nullptr, nullptr, 0, nullptr, nullptr) != 1 ||
      PEM_write_bio_X509(pem.get(), certificate) != 1)
    return issuing_error();
  char* text = nullptr;
  const long bytes = BIO_get_mem_data(pem.get(), &text);
  return std::string(text, static_cast<size_t>(bytes));
}

Result<CertifiedKey> read_authority(const std::string& file, const std::string& key_file) {
  if (auto guarded = journal::guard_secret_file("the authority's key", key_file); !guarded)
    return guarded.error();
  const auto never_prompt = [](char*, int, int, void*) { return -1; };
  CertifiedKey authority;
  if (const OpenSslObject<BIO> in{BIO_new_file(file.c_str(), "r"), BIO_vfree})
    authority.certificate.reset(PEM_read_bio_X509(in.get(), nullptr, never_prompt, nullptr));
  if (const OpenSslObject<BIO> in{BIO_new_file(key_file.c_str(), "r"), BIO_vfree})
    authority.key.reset(PEM_read_bio_PrivateKey(in.get(), nullptr, never_prompt, nullptr));
  X509* const certificate = authority.certificate.get();
  if (!certificate || !authority.key || X509_check_ca(certificate) == 0 ||
      X509_check_private_key(certificate, authority.key.get()) != 1)
    return base::bad_argument("expected an authority in " + file + " and its unencrypted key in " +
                              key_file + ". Run this in the directory that has both");
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0)
    return base::bad_argument("the authority in " + file +
                              " has expired. Run this in an empty directory to create another");
  return authority;
}

Result<std::string> list_alternative_names(std::span<const std::string> hosts) {
  const auto is_of_name = [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '.'; };
  std::string names = "DNS:localhost,IP:127.0.0.1,IP:::1";
  for (const std::string& host : hosts) {
    const OpenSslObject<ASN1_OCTET_STRING> ip(a2i_IPADDRESS(host.c_str()), ASN1_OCTET_STRING_free);
    if (!ip && (host.empty() || !std::ranges::all_of(host, is_of_name)))
      return base::bad_argument("expected a host name or an IP address without a port, got " +
                                base::quoted(host));
    names.append(ip ? ",IP:" : ",DNS:").append(host);
  }
  return names;
}

}  // namespace

// Strict clients, such as Python 3.13, demand the key usages and the key identifiers.
Result<std::string> issue_authority() {
  // Authorities that share a file need different names.
  return issue_certified_key(
      {.common_name = "casbook authority " + std::to_string(randombytes_random()),
       .days = kAuthorityDays,
       .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                      {NID_key_usage, "critical,keyCertSign,cRLSign"},
                      {NID_subject_key_identifier, "hash"}}},
      nullptr);
}

Result<std::string> issue_host_certificate(const std::string& authority_file,
                                           const std::string& authority_key_file,
                                           std::span<const std::string> hosts) {
  const auto names = list_alternative_names(hosts);
  if (!names) return names.error();
  const auto authority = read_authority(authority_file, authority_key_file);
  if (!authority) return authority.error();
  // A gateway is also a client of other groups. Its name has a blank, so it logs in as no user.
  return issue_certified_key({.common_name = "casbook gateway",
                              .days = kHostCertificateDays,
                              .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                                             {NID_key_usage, "critical,digitalSignature"},
                                             {NID_ext_key_usage, "serverAuth,clientAuth"},
                                             {NID_subject_alt_name, *names},
                                             {NID_subject_key_identifier, "hash"},
                                             {NID_authority_key_identifier, "keyid,issuer"}}},
                             &*authority);
}

}  // namespace casbook::gateway
