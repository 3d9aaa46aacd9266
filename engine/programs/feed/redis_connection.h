// A connection to Redis, over TCP or TLS, on which every read and write has a timeout.
//
// hiredis connects, formats commands and parses replies. The bytes go through OpenSSL's BIOs,
// because Debian 12 has hiredis 0.14, which has no TLS. Blocking. One thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <hiredis/hiredis.h>
#include <openssl/ssl.h>

#include "feed/settings.h"
#include "support/redis_url.h"

namespace casbook::feed {

using RedisReply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

// Errors: bad_argument, with the variable whose file cannot be used.
Result<void> check_tls_files(const tls::TlsFiles& files);

class RedisConnection {
 public:
  RedisConnection(RedisEndpoint endpoint, Settings settings)
      : endpoint_(std::move(endpoint)), settings_(std::move(settings)) {}

  // Replaces the connection. With TLS, it rereads the files, and verifies that the server's
  // certificate is for the host. Errors: io_error, no_memory.
  Result<void> connect();
  // Returns the reply, which may be an error reply. Precondition: connect() has succeeded, and
  // nothing has failed since. Errors: io_error, no_memory.
  Result<RedisReply> call(const std::vector<std::string>& words);

 private:
  Result<void> start_tls();
  Result<void> send(const std::vector<std::string>& words);
  Result<RedisReply> receive();
  Error describe_failure() const;

  const RedisEndpoint endpoint_;
  const Settings settings_;
  std::unique_ptr<redisContext, decltype(&redisFree)> context_{nullptr,
                                                               redisFree};  // owns the socket
  std::unique_ptr<BIO, decltype(&BIO_free_all)> stream_{nullptr, BIO_free_all};
};

}  // namespace casbook::feed
