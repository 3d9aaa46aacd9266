// When the gateway's certificates, authorities and revocation lists stop being valid.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <openssl/types.h>

namespace casbook::gateway {

struct CertificateDates {
  int64_t begin_s = 0;  // since 1970, as the next
  int64_t end_s = 0;
};

class TlsDates {
 public:
  // Adds the chain that the gateway presents. Precondition: `tls` has a certificate.
  void add_chain(SSL_CTX* tls);
  // Adds the authorities and their lists. Precondition: no other thread uses `tls` yet.
  void add_trust(SSL_CTX* tls);

  // Returns the fields of the status file from which the daemon learns what expires first.
  std::string describe(int64_t now_s) const;

 private:
  std::vector<CertificateDates> chain_;
  std::vector<CertificateDates> revocation_lists_;
  std::vector<std::vector<CertificateDates>> authority_files_;  // each by ascending end
};

}  // namespace casbook::gateway
