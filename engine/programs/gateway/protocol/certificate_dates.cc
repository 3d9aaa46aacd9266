#include "gateway/protocol/certificate_dates.h"

#include <algorithm>
#include <ctime>
#include <map>

#include <openssl/ssl.h>

#include "base/assert.h"
#include "daemon/metrics/gateway_status.h"

namespace casbook::gateway {

namespace {

// Returns 0 for a malformed date, which clients refuse too.
int64_t convert_certificate_date(const ASN1_TIME* date) {
  tm utc{};
  return ASN1_TIME_to_tm(date, &utc) == 1 ? std::max<int64_t>(timegm(&utc), 0) : 0;
}

CertificateDates read_certificate_dates(const X509* certificate) {
  return {.begin_s = convert_certificate_date(X509_get0_notBefore(certificate)),
          .end_s = convert_certificate_date(X509_get0_notAfter(certificate))};
}

// A renewed authority or list replaces the older one of the same name.
class LatestByName {
 public:
  void add(const X509_NAME* name, CertificateDates dates) {
    CertificateDates& latest = latest_[name];
    if (dates.end_s > latest.end_s) latest = dates;
  }
  void append_to(std::vector<CertificateDates>& all) const {
    for (const auto& [name, dates] : latest_) all.push_back(dates);
    std::ranges::sort(all, {}, &CertificateDates::end_s);
  }

 private:
  struct NameOrder {
    bool operator()(const X509_NAME* a, const X509_NAME* b) const {
      return X509_NAME_cmp(a, b) < 0;
    }
  };

  std::map<const X509_NAME*, CertificateDates, NameOrder> latest_;
};

std::string describe_first_to_expire(const daemon::ExpiryFields& fields,
                                     const std::vector<CertificateDates>& all) {
  if (all.empty()) return {};
  const CertificateDates first = std::ranges::min(all, {}, &CertificateDates::end_s);
  return std::string(fields.end) + ":" + std::to_string(first.end_s) + "\n" + fields.lifetime +
         ":" + std::to_string(first.end_s - first.begin_s) + "\n";
}

}  // namespace

void TlsDates::add_chain(SSL_CTX* tls) {
  CASBOOK_ASSERT(tls && SSL_CTX_get0_certificate(tls));
  chain_.push_back(read_certificate_dates(SSL_CTX_get0_certificate(tls)));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(tls, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i)
    chain_.push_back(read_certificate_dates(sk_X509_value(chain, i)));
}

void TlsDates::add_trust(SSL_CTX* tls) {
  CASBOOK_ASSERT(tls);
  X509_STORE* const store = SSL_CTX_get_cert_store(tls);
  LatestByName authorities;
  LatestByName lists;
  const STACK_OF(X509_OBJECT)* const objects = X509_STORE_get0_objects(store);
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    const X509_OBJECT* const object = sk_X509_OBJECT_value(objects, i);
    if (const X509* const authority = X509_OBJECT_get0_X509(object))
      authorities.add(X509_get_subject_name(authority), read_certificate_dates(authority));
    const X509_CRL* const list = X509_OBJECT_get0_X509_CRL(object);
    if (!list || !X509_CRL_get0_nextUpdate(list)) continue;
    lists.add(X509_CRL_get_issuer(list),
              {convert_certificate_date(X509_CRL_get0_lastUpdate(list)),
               convert_certificate_date(X509_CRL_get0_nextUpdate(list))});
  }
  authorities.append_to(authority_files_.emplace_back());
  if ((X509_VERIFY_PARAM_get_flags(X509_STORE_get0_param(store)) & X509_V_FLAG_CRL_CHECK) != 0)
    lists.append_to(revocation_lists_);
}

// Files of authorities often keep retired ones, so an expired one counts only if it is the last.
std::string TlsDates::describe(int64_t now_s) const {
  std::vector<CertificateDates> authorities;
  for (const std::vector<CertificateDates>& file : authority_files_) {
    const auto valid = std::ranges::lower_bound(file, now_s, {}, &CertificateDates::end_s);
    if (!file.empty()) authorities.push_back(valid == file.end() ? file.back() : *valid);
  }
  return describe_first_to_expire(daemon::kCertificateFields, chain_) +
         describe_first_to_expire(daemon::kAuthorityFields, authorities) +
         describe_first_to_expire(daemon::kRevocationListFields, revocation_lists_);
}

}  // namespace casbook::gateway
