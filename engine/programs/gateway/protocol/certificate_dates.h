// When the certificates that the gateway presents stop being valid.
#pragma once

#include <cstdint>

#include <openssl/types.h>

namespace casbook::gateway {

struct CertificateDates {
  int64_t begin_s = 0;  // since 1970, as the next
  int64_t end_s = 0;
};

// Returns the dates of the certificate of the chain that expires first. Precondition: `tls` has a
// certificate.
CertificateDates find_first_to_expire(SSL_CTX* tls);

}  // namespace casbook::gateway
