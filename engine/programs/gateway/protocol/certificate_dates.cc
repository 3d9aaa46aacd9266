#include "gateway/protocol/certificate_dates.h"

#include <algorithm>
#include <ctime>

#include <openssl/ssl.h>

#include "base/assert.h"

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

}  // namespace

CertificateDates find_first_to_expire(SSL_CTX* tls) {
  CASBOOK_ASSERT(tls && SSL_CTX_get0_certificate(tls));
  CertificateDates first = read_certificate_dates(SSL_CTX_get0_certificate(tls));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(tls, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const CertificateDates dates = read_certificate_dates(sk_X509_value(chain, i));
    if (dates.end_s < first.end_s) first = dates;
  }
  return first;
}

}  // namespace casbook::gateway
