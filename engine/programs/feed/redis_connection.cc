#include "feed/redis_connection.h"

#include <cerrno>
#include <cstring>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"

namespace casbook::feed {

namespace {

using TlsContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

Error redis_failure(const std::string& why) {
  return base::error_of(Code::io_error, "Redis: " + why);
}

timeval to_timeval(std::chrono::milliseconds time) {
  return {.tv_sec = time.count() / 1000, .tv_usec = time.count() % 1000 * 1000};
}

// Returns the first reason in OpenSSL's error queue, or "", and empties the queue.
std::string take_tls_reason() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* const reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  return reason ? reason : "";
}

Error refuse_tls_file(const char* variable, const char* content, const std::string& path) {
  return base::bad_argument(std::string(variable) + ": expected a PEM file with " + content +
                            ", got " + base::quoted(path) + ": " + take_tls_reason());
}

Result<TlsContext> make_tls_context(const TlsFiles& files) {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (!context) return Code::no_memory;
  SSL_CTX* const tls = context.get();
  SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, nullptr);
  // Without this, OpenSSL would ask at the terminal for the passphrase of an encrypted key.
  SSL_CTX_set_default_passwd_cb(tls, [](char*, int, int, void*) { return -1; });
  if (files.authority.empty())
    SSL_CTX_set_default_verify_paths(tls);
  else if (SSL_CTX_load_verify_file(tls, files.authority.c_str()) != 1)
    return refuse_tls_file(kAuthorityVariable, "certificates", files.authority);
  if (files.certificate.empty()) return context;
  if (SSL_CTX_use_certificate_chain_file(tls, files.certificate.c_str()) != 1)
    return refuse_tls_file(kCertificateVariable, "a certificate", files.certificate);
  if (SSL_CTX_use_PrivateKey_file(tls, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(tls) != 1)
    return refuse_tls_file(kKeyVariable, "the certificate's unencrypted key", files.key);
  return context;
}

// Requires a certificate for `host`. Only a name is also sent as SNI (RFC 6066, section 3).
bool require_tls_host(SSL* session, std::string host) {
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host.c_str()) == 1) return true;
  return SSL_set1_host(session, host.c_str()) == 1 &&
         SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) ==
             1;
}

// Repeats a call on a BIO that a signal has interrupted. A socket with a timeout is interrupted
// even by SIGSTOP and SIGCONT.
template <class Call>
bool call_uninterrupted(const Call& call) {
  for (;;) {
    ERR_clear_error();
    errno = 0;
    if (call()) return true;
    if (errno != EINTR) return false;
  }
}

}  // namespace

Result<void> check_tls_files(const TlsFiles& files) {
  const auto context = make_tls_context(files);
  return context ? Result<void>() : context.error();
}

Result<void> RedisConnection::connect() {
  stream_.reset();
  context_.reset(redisConnectWithTimeout(endpoint_.host.c_str(), endpoint_.port,
                                         to_timeval(settings_.connect_timeout())));
  if (!context_) return Code::no_memory;
  if (context_->err != 0 ||
      redisSetTimeout(context_.get(), to_timeval(settings_.timeout)) != REDIS_OK)
    return redis_failure(context_->errstr);
  stream_.reset(BIO_new_socket(context_->fd, BIO_NOCLOSE));
  if (!stream_) return Code::no_memory;
  return endpoint_.has_tls ? start_tls() : Result<void>();
}

Result<RedisReply> RedisConnection::call(const std::vector<std::string>& words) {
  CASBOOK_ASSERT(stream_ != nullptr);
  if (auto sent = send(words); !sent) return sent.error();
  return receive();
}

Result<void> RedisConnection::start_tls() {
  const auto context = make_tls_context(settings_.tls);
  // The files were usable when the feed started, so they may be in the middle of a renewal.
  if (!context) return redis_failure(context.error().detail);
  BIO* const filter = BIO_new_ssl(context->get(), 1);
  if (!filter) return Code::no_memory;
  stream_.reset(BIO_push(filter, stream_.release()));
  SSL* session = nullptr;
  BIO_get_ssl(filter, &session);
  // Closing must not wait for a server that hangs.
  SSL_set_quiet_shutdown(session, 1);
  if (!require_tls_host(session, endpoint_.host)) return redis_failure("TLS: invalid host name");
  if (call_uninterrupted([filter] { return BIO_do_handshake(filter) == 1; })) return {};
  const long verdict = SSL_get_verify_result(session);
  if (verdict == X509_V_OK) return describe_failure();
  return redis_failure(std::string("TLS: the server's certificate is refused: ") +
                       X509_verify_cert_error_string(verdict));
}

Result<void> RedisConnection::send(const std::vector<std::string>& words) {
  std::vector<const char*> texts;
  std::vector<size_t> sizes;
  for (const std::string& word : words) {
    texts.push_back(word.data());
    sizes.push_back(word.size());
  }
  char* bytes = nullptr;
  const auto size =
      redisFormatCommandArgv(&bytes, static_cast<int>(words.size()), texts.data(), sizes.data());
  if (size < 0) return Code::no_memory;
  const std::unique_ptr<char, decltype(&redisFreeCommand)> command(bytes, redisFreeCommand);
  for (std::string_view rest(bytes, static_cast<size_t>(size)); !rest.empty();) {
    size_t count = 0;
    const auto write = [&] {
      return BIO_write_ex(stream_.get(), rest.data(), rest.size(), &count) == 1;
    };
    if (!call_uninterrupted(write)) return describe_failure();
    rest.remove_prefix(count);
  }
  return {};
}

Result<RedisReply> RedisConnection::receive() {
  for (;;) {
    void* reply = nullptr;
    if (redisReaderGetReply(context_->reader, &reply) != REDIS_OK)
      return redis_failure(context_->reader->errstr);
    if (reply) return RedisReply(static_cast<redisReply*>(reply), freeReplyObject);
    char bytes[4096];
    size_t count = 0;
    const auto read = [&] { return BIO_read_ex(stream_.get(), bytes, sizeof bytes, &count) == 1; };
    if (!call_uninterrupted(read)) return describe_failure();
    if (redisReaderFeed(context_->reader, bytes, count) != REDIS_OK) return Code::no_memory;
  }
}

Error RedisConnection::describe_failure() const {
  const int number = errno;
  if (const std::string reason = take_tls_reason(); !reason.empty())
    return redis_failure("TLS: " + reason);
  if (number == EAGAIN)
    return redis_failure("no answer within " + base::format_duration(settings_.timeout));
  return redis_failure(number == 0 ? "the server closed the connection" : std::strerror(number));
}

}  // namespace casbook::feed
