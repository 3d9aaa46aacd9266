#include "feed/redis_connection.h"

#include <cerrno>
#include <cstring>

#include <openssl/err.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/error.h"
#include "tls/tls_client.h"

namespace casbook::feed {

namespace {

Error redis_failure(const std::string& why) {
  return base::error_of(Code::io_error, "Redis: " + why);
}

timeval to_timeval(std::chrono::milliseconds time) {
  return {.tv_sec = time.count() / 1000, .tv_usec = time.count() % 1000 * 1000};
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

Result<void> check_tls_files(const tls::TlsFiles& files) {
  const auto context = tls::make_tls_context(files);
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
  const auto context = tls::make_tls_context(settings_.tls);
  // The files were usable when the feed started, so they may be in the middle of a renewal.
  if (!context) return redis_failure(context.error().detail);
  BIO* const filter = BIO_new_ssl(context->get(), 1);
  if (!filter) return Code::no_memory;
  stream_.reset(BIO_push(filter, stream_.release()));
  SSL* session = nullptr;
  BIO_get_ssl(filter, &session);
  // Closing must not wait for a server that hangs.
  SSL_set_quiet_shutdown(session, 1);
  if (!tls::require_tls_host(session, endpoint_.host))
    return redis_failure("TLS: invalid host name");
  if (call_uninterrupted([filter] { return BIO_do_handshake(filter) == 1; })) return {};
  const std::string refusal = tls::describe_refused_certificate(session);
  return refusal.empty() ? describe_failure() : redis_failure("TLS: " + refusal);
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
  if (const std::string reason = tls::take_tls_reason(); !reason.empty())
    return redis_failure("TLS: " + reason);
  if (number == EAGAIN)
    return redis_failure("no answer within " + base::format_duration(settings_.timeout));
  return redis_failure(number == 0 ? "the server closed the connection" : std::strerror(number));
}

}  // namespace casbook::feed
