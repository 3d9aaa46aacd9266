#include "tls/tls_client.h"

#include <cstring>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/error.h"
#include "base/quote.h"
#include "tls/revocation_lists.h"

namespace casbook::tls {

namespace {

Error refuse_tls_file(const std::string& variable, const char* content, const std::string& path) {
  return base::bad_argument(variable + ": expected a PEM file with " + content + ", got " +
                            base::quoted(path) + ": " + take_tls_reason());
}

// As with OpenSSL's defaults, a place that cannot be read only adds no authorities.
void trust_system_authorities(SSL_CTX* tls, const std::optional<SystemAuthorities>& system) {
  if (!system) return void(SSL_CTX_set_default_verify_paths(tls));
  if (!system->file.empty()) SSL_CTX_load_verify_file(tls, system->file.c_str());
  SSL_CTX_load_verify_dir(tls, system->folders.c_str());
  ERR_clear_error();
}

}  // namespace

std::string take_tls_reason() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* const reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  return reason ? reason : "";
}

Result<TlsContext> make_tls_context(const TlsFiles& files) {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (!context) return Code::no_memory;
  SSL_CTX* const tls = context.get();
  SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, allow_missing_revocation_list);
  // Without this, OpenSSL would ask at the terminal for the passphrase of an encrypted key.
  SSL_CTX_set_default_passwd_cb(tls, [](char*, int, int, void*) { return -1; });
  if (files.authority.empty())
    trust_system_authorities(tls, files.system);
  else if (SSL_CTX_load_verify_file(tls, files.authority.c_str()) != 1)
    return refuse_tls_file(files.variable_prefix + "CA", "certificates", files.authority);
  if (!files.authority.empty()) check_revocation_lists(tls);
  if (files.certificate.empty()) return context;
  if (SSL_CTX_use_certificate_chain_file(tls, files.certificate.c_str()) != 1)
    return refuse_tls_file(files.variable_prefix + "CERT", "a certificate", files.certificate);
  if (SSL_CTX_use_PrivateKey_file(tls, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(tls) != 1)
    return refuse_tls_file(files.variable_prefix + "KEY", "the certificate's unencrypted key",
                           files.key);
  return context;
}

bool require_tls_host(SSL* session, std::string host) {
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host.c_str()) == 1) return true;
  return SSL_set1_host(session, host.c_str()) == 1 &&
         SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) ==
             1;
}

std::string describe_refused_certificate(const SSL* session) {
  const long verdict = SSL_get_verify_result(session);
  if (verdict == X509_V_OK) return "";
  return std::string("the server's certificate is refused: ") +
         X509_verify_cert_error_string(verdict);
}

}  // namespace casbook::tls
