// Applies certificate revocation lists to the connections of the gateway, the command and the feed.
#pragma once

#include <openssl/ssl.h>

namespace casbook::tls {

// Checks the whole chain against the lists that `context` has loaded, including those in a file of
// authorities.
inline void check_revocation_lists(SSL_CTX* context) {
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context),
                       X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
}

// Accepts a server whose authority has no list. It is a callback for SSL_CTX_set_verify().
inline int allow_missing_revocation_list(int is_valid, X509_STORE_CTX* check) {
  if (X509_STORE_CTX_get_error(check) != X509_V_ERR_UNABLE_TO_GET_CRL) return is_valid;
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

}  // namespace casbook::tls
