#include "support/redis_url.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <utility>

#include "base/assert.h"

namespace casbook {

namespace {

template <class Number>
bool parse_url_number(std::string_view text, Number& number, int base = 10) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size();
}

// Returns whether this is one of the replies to AUTH that have a fixed text.
bool is_known_auth_error(std::string_view reply) {
  constexpr std::string_view kStarts[] = {"WRONGPASS",
                                          "NOAUTH",
                                          "NOPERM",
                                          "DENIED",
                                          "LOADING",
                                          "ERR max number of clients",
                                          "ERR wrong number of arguments"};
  return std::ranges::any_of(kStarts, [reply](auto start) { return reply.starts_with(start); });
}

}  // namespace

std::string decode_percents(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    uint8_t byte = 0;
    const bool is_coded =
        text[i] == '%' && i + 2 < text.size() && parse_url_number(text.substr(i + 1, 2), byte, 16);
    plain += is_coded ? static_cast<char>(byte) : text[i];
    if (is_coded) i += 2;
  }
  return plain;
}

std::optional<RedisAddress> parse_redis_url(std::string_view url, uint16_t default_port) {
  CASBOOK_ASSERT(url.find("//") != url.npos);
  RedisAddress address;
  RedisEndpoint& endpoint = address.endpoint;
  endpoint.port = default_port;
  endpoint.has_tls = url.starts_with("rediss://");
  url.remove_prefix(url.find("//") + 2);
  if (const size_t at = url.rfind('@'); at != url.npos) {
    const size_t colon = std::min(url.find(':'), at);
    address.user = decode_percents(url.substr(0, colon));
    if (colon < at) address.password = decode_percents(url.substr(colon + 1, at - colon - 1));
    url.remove_prefix(at + 1);
  }
  if (url.ends_with('/')) url.remove_suffix(1);
  const auto take_number = [&](char mark, uint16_t& number) {
    const size_t at = url.rfind(mark);
    if (at == url.npos || url.ends_with(']')) return true;
    return parse_url_number(std::exchange(url, url.substr(0, at)).substr(at + 1), number);
  };
  if (!take_number('/', address.database) || !take_number(':', endpoint.port)) return {};
  endpoint.host = url.starts_with('[') && url.ends_with(']') ? url.substr(1, url.size() - 2) : url;
  if (endpoint.host.empty() || endpoint.host.find_first_of("/?[] ") != url.npos) return {};
  if (const char* password = std::getenv("REDISCLI_AUTH"); password && address.password.empty())
    address.password = password;
  return address;
}

std::string describe_auth_error(std::string_view reply) {
  if (is_known_auth_error(reply)) return std::string(reply);
  return "the server refused AUTH. Its reply is not shown, because it may quote the password";
}

}  // namespace casbook
