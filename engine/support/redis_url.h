// The URL of a server that speaks the Redis protocol, as the feed and the command take it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace casbook {

struct RedisEndpoint {
  std::string host;
  uint16_t port = 0;
  bool has_tls = false;
};

struct RedisAddress {
  RedisEndpoint endpoint;
  std::string user;
  std::string password;
  uint16_t database = 0;
};

std::string decode_percents(std::string_view text);

// Parses redis[s]://[[USER][:PASSWORD]@]HOST[:PORT][/DATABASE]. Without a password in the URL, it
// takes REDISCLI_AUTH. Precondition: the URL has "//".
std::optional<RedisAddress> parse_redis_url(std::string_view url, uint16_t default_port);

// Returns an error reply to AUTH in a form that can be printed. A server that does not know AUTH,
// or a proxy, may quote the password in its reply.
std::string describe_auth_error(std::string_view reply);

}  // namespace casbook
