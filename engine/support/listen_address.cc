#include "support/listen_address.h"

#include <cerrno>
#include <charconv>

#include <arpa/inet.h>
#include <sys/socket.h>

#include "base/error.h"

namespace casbook::daemon {

std::optional<ListenAddress> parse_listen_address(const std::string& text) {
  const size_t colon = text.rfind(':');
  if (colon == text.npos) return std::nullopt;
  ListenAddress address;
  const char* const end = text.data() + text.size();
  const auto [rest, failure] = std::from_chars(text.data() + colon + 1, end, address.port);
  if (failure != std::errc() || rest != end) return std::nullopt;
  const std::string host = text.substr(0, colon);
  address.is_v6 = host.starts_with('[') && host.ends_with(']');
  if (address.is_v6) {
    address.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(address.port)};
    if (inet_pton(AF_INET6, host.substr(1, colon - 2).c_str(), &address.v6.sin6_addr) != 1)
      return std::nullopt;
    address.is_loopback = IN6_IS_ADDR_LOOPBACK(&address.v6.sin6_addr);
    return address;
  }
  address.v4 = {.sin_family = AF_INET, .sin_port = htons(address.port)};
  if (inet_pton(AF_INET, host == "localhost" ? "127.0.0.1" : host.c_str(), &address.v4.sin_addr) !=
      1)
    return std::nullopt;
  address.is_loopback = ntohl(address.v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
  return address;
}

Result<arena::OsFile> listen_at(const std::string& text) {
  const auto address = parse_listen_address(text);
  if (!address) return base::bad_argument("expected an address like 127.0.0.1:9464, got " + text);
  arena::OsFile file(
      socket(address->is_v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;  // SO_REUSEADDR, or a recently closed connection would block the port
  if (file.is_open() && setsockopt(file.fd(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      bind(file.fd(), reinterpret_cast<const sockaddr*>(&address->v6), sizeof address->v6) == 0 &&
      listen(file.fd(), SOMAXCONN) == 0)
    return file;
  return base::error_of(Code::io_error, arena::os_error(errno, "cannot listen on", text).detail);
}

bool is_missing_address(const std::string& text) {
  const auto address = parse_listen_address(text.substr(0, text.rfind(':')) + ":0");
  if (!address) return false;
  const arena::OsFile file(
      socket(address->is_v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return file.is_open() &&
         bind(file.fd(), reinterpret_cast<const sockaddr*>(&address->v6), sizeof address->v6) !=
             0 &&
         errno == EADDRNOTAVAIL;
}

}  // namespace casbook::daemon
