#include "gateway/protocol/channel.h"

#include <cerrno>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "journal/secret_file.h"
#include "tls/revocation_lists.h"

namespace casbook::gateway {

namespace {

Error tls_file_error(const std::string& key, const std::string& path) {
  char reason[256];
  ERR_error_string_n(ERR_get_error(), reason, sizeof reason);
  ERR_clear_error();
  return base::bad_argument(
      key + ": cannot load " + path + " (" + reason +
      "). Expected a readable PEM file, and a key that matches its certificate");
}

Channel::Transfer transfer_of(ssize_t count) {
  if (count > 0) return {static_cast<size_t>(count)};
  return {.has_ended = count == 0 || (errno != EAGAIN && errno != EINTR)};
}

bool is_tls_over(int status) {
  return status != SSL_ERROR_NONE && status != SSL_ERROR_WANT_READ &&
         status != SSL_ERROR_WANT_WRITE;
}

Result<void> set_up_tls(SSL_CTX* tls, const ServerTlsFiles& files) {
  ERR_clear_error();
  SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
  // Resumption is off, so that each connection is verified against the current authorities.
  SSL_CTX_set_options(tls,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(tls, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(tls, 0);
  SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_default_passwd_cb(tls, [](char*, int, int, void*) { return 0; });  // never prompts
  if (files.certificate.empty()) return {};
  if (auto guarded = journal::guard_secret_file("tls_key", files.key); !guarded) return guarded;
  if (SSL_CTX_use_certificate_chain_file(tls, files.certificate.c_str()) != 1)
    return tls_file_error("tls_certificate", files.certificate);
  if (SSL_CTX_use_PrivateKey_file(tls, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(tls) != 1)
    return tls_file_error("tls_key", files.key);
  return {};
}

// Every authority in a client's chain then needs a current list, so a missing one revokes all.
Result<void> load_revocations(SSL_CTX* tls, const std::string& path) {
  X509_STORE* const store = SSL_CTX_get_cert_store(tls);
  X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  if (!lookup || X509_load_crl_file(lookup, path.c_str(), X509_FILETYPE_PEM) < 1) {
    ERR_clear_error();
    return base::bad_argument("tls_client_crl: cannot load " + path +
                              ". Expected a readable PEM file of certificate revocation lists");
  }
  tls::check_revocation_lists(tls);
  return {};
}

// Returns one of OpenSSL's own texts, which contain nothing that the peer has sent.
const char* explain_handshake_failure(const SSL* tls) {
  const long verdict = SSL_get_verify_result(tls);
  if (verdict != X509_V_OK) return X509_verify_cert_error_string(verdict);
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  return reason ? reason : "unknown";
}

}  // namespace

Result<TlsContext> load_tls(const ServerTlsFiles& files) {
  if (files.certificate.empty()) return TlsContext();
  TlsContext context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  SSL_CTX* const tls = context.get();
  if (!tls) return Code::no_memory;
  if (auto loaded = set_up_tls(tls, files); !loaded) return loaded.error();
  if (files.client_ca.empty()) return context;
  if (SSL_CTX_load_verify_file(tls, files.client_ca.c_str()) != 1)
    return tls_file_error("tls_client_ca", files.client_ca);
  if (!files.client_crl.empty())
    if (auto loaded = load_revocations(tls, files.client_crl); !loaded) return loaded.error();
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  return context;
}

Result<TlsContext> load_client_tls(const ServerTlsFiles& files, const std::string& authorities) {
  if (files.certificate.empty() && authorities.empty()) return TlsContext();
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const tls = context.get();
  if (!tls) return Code::no_memory;
  if (auto loaded = set_up_tls(tls, files); !loaded) return loaded.error();
  const int is_loaded = authorities.empty() ? SSL_CTX_set_default_verify_paths(tls)
                                            : SSL_CTX_load_verify_file(tls, authorities.c_str());
  if (is_loaded != 1) return tls_file_error("peer_ca", authorities);
  if (!authorities.empty()) tls::check_revocation_lists(tls);
  if (!files.client_crl.empty())
    if (auto loaded = load_revocations(tls, files.client_crl); !loaded) return loaded.error();
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, tls::allow_missing_revocation_list);
  return context;
}

Channel::Channel(arena::OsFile socket, SSL_CTX* tls, const std::string& host)
    : Channel(std::move(socket), tls) {
  if (!tls) return;
  // SSL_set1_host() also accepts an IP address.
  const bool is_set_up = SSL_set1_host(tls_.get(), host.c_str()) == 1;
  CASBOOK_ASSERT(is_set_up);
  SSL_set_connect_state(tls_.get());
}

Channel::Channel(arena::OsFile socket, SSL_CTX* tls)
    : socket_(std::move(socket)), tls_(tls ? SSL_new(tls) : nullptr, SSL_free) {
  if (!tls) return;
  const bool is_set_up = tls_ && SSL_set_fd(tls_.get(), fd()) == 1;
  CASBOOK_ASSERT(is_set_up);  // out of memory; never go on in plain text
  SSL_set_accept_state(tls_.get());
}

Channel::Transfer Channel::read(std::span<char> buffer) {
  if (!tls_) return transfer_of(recv(fd(), buffer.data(), buffer.size(), 0));
  size_t bytes = 0;
  const bool is_in_handshake = !SSL_is_init_finished(tls_.get());
  ERR_clear_error();
  const int status =
      SSL_get_error(tls_.get(), SSL_read_ex(tls_.get(), buffer.data(), buffer.size(), &bytes));
  must_write_to_read_ = status == SSL_ERROR_WANT_WRITE;
  if (is_in_handshake && status == SSL_ERROR_SSL)
    return {.has_ended = true, .handshake_failure = explain_handshake_failure(tls_.get())};
  return {status == SSL_ERROR_NONE ? bytes : 0, is_tls_over(status)};
}

Channel::Transfer Channel::write(std::string_view bytes) {
  if (!tls_) return transfer_of(send(fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL));
  size_t taken = 0;
  ERR_clear_error();
  const int status =
      SSL_get_error(tls_.get(), SSL_write_ex(tls_.get(), bytes.data(), bytes.size(), &taken));
  return {status == SSL_ERROR_NONE ? taken : 0, is_tls_over(status)};
}

bool Channel::must_read_to_write() const { return tls_ && SSL_want_read(tls_.get()); }

std::string Channel::describe_failure() const {
  const long verdict = tls_ ? SSL_get_verify_result(tls_.get()) : X509_V_OK;
  return verdict == X509_V_OK ? "" : std::string(": ") + X509_verify_cert_error_string(verdict);
}

void Channel::end_writing() {
  if (tls_ && SSL_is_init_finished(tls_.get())) SSL_shutdown(tls_.get());
  tls_.reset();
  must_write_to_read_ = false;
  shutdown(fd(), SHUT_WR);
}

std::string Channel::certified_name() const {
  const X509* const certificate = tls_ ? SSL_get0_peer_certificate(tls_.get()) : nullptr;
  if (!certificate || SSL_get_verify_result(tls_.get()) != X509_V_OK) return {};
  char name[256];  // longer than any user's, so a name that is cut off matches none
  const int bytes = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                              name, sizeof name);
  return {name, static_cast<size_t>(std::max(bytes, 0))};
}

const char* Channel::verify_client_again(SSL_CTX* tls) {
  CASBOOK_ASSERT(tls && (SSL_CTX_get_verify_mode(tls) & SSL_VERIFY_PEER) != 0);
  constexpr const char* kNoMemory = "out of memory";
  if (!tls_) return nullptr;
  X509_STORE* const store = SSL_CTX_get_cert_store(tls);
  X509* const certificate = SSL_get0_peer_certificate(tls_.get());
  if (!certificate) return SSL_set1_verify_cert_store(tls_.get(), store) == 1 ? nullptr : kNoMemory;
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> check(X509_STORE_CTX_new(),
                                                                         X509_STORE_CTX_free);
  STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(tls_.get());
  if (!check || X509_STORE_CTX_init(check.get(), store, certificate, chain) != 1 ||
      X509_STORE_CTX_set_default(check.get(), "ssl_client") != 1)
    return kNoMemory;
  if (X509_verify_cert(check.get()) == 1) return nullptr;
  return X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
}

}  // namespace casbook::gateway
