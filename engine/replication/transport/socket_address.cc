#include "transport/socket_address.h"

#include <arpa/inet.h>

#include "base/assert.h"
#include "transport/udp_address.h"

namespace casbook::transport {

namespace {

constexpr size_t kMappedV4Offset = 12;  // of the IPv4 address within ::ffff:a.b.c.d

}  // namespace

SocketAddress::SocketAddress(const sockaddr_in& address) {
  std::memcpy(&storage_, &address, offsetof(sockaddr_in, sin_zero));
}

SocketAddress::SocketAddress(const sockaddr_in6& address) {
  if (!IN6_IS_ADDR_V4MAPPED(&address.sin6_addr)) {
    storage_ = address;
    return;
  }
  sockaddr_in plain{.sin_family = AF_INET, .sin_port = address.sin6_port};
  std::memcpy(&plain.sin_addr, address.sin6_addr.s6_addr + kMappedV4Offset, sizeof plain.sin_addr);
  *this = SocketAddress(plain);
}

std::optional<SocketAddress> SocketAddress::parse(const std::string& ip, uint16_t port) {
  if (ip.find('\0') != ip.npos) return std::nullopt;  // inet_pton() would stop there
  sockaddr_in v4{.sin_family = AF_INET, .sin_port = htons(port)};
  if (inet_pton(AF_INET, ip.c_str(), &v4.sin_addr) == 1) return SocketAddress(v4);
  sockaddr_in6 v6{.sin6_family = AF_INET6, .sin6_port = htons(port)};
  if (inet_pton(AF_INET6, ip.c_str(), &v6.sin6_addr) == 1) return SocketAddress(v6);
  return std::nullopt;
}

bool SocketAddress::is_wildcard() const {
  return is_v6() ? IN6_IS_ADDR_UNSPECIFIED(&storage_.sin6_addr)
                 : v4().sin_addr.s_addr == INADDR_ANY;
}

bool SocketAddress::is_of_one_host() const {
  if (is_wildcard()) return false;
  if (is_v6()) return !IN6_IS_ADDR_MULTICAST(&storage_.sin6_addr);
  return ntohl(v4().sin_addr.s_addr) < INADDR_UNSPEC_GROUP;
}

bool SocketAddress::can_reach(const SocketAddress& peer) const {
  return is_v6() == peer.is_v6() || (is_v6() && is_wildcard());
}

SocketAddress SocketAddress::to_v6() const {
  if (is_v6()) return *this;
  const sockaddr_in plain = v4();
  SocketAddress mapped;
  mapped.storage_.sin6_family = AF_INET6;
  mapped.storage_.sin6_port = plain.sin_port;
  uint8_t* const ip = mapped.storage_.sin6_addr.s6_addr;
  std::memset(ip + kMappedV4Offset - 2, 0xff, 2);
  std::memcpy(ip + kMappedV4Offset, &plain.sin_addr, sizeof plain.sin_addr);
  return mapped;
}

sockaddr_in SocketAddress::v4() const {
  CASBOOK_ASSERT(!is_v6());
  sockaddr_in address{};
  std::memcpy(&address, &storage_, sizeof address);
  return address;
}

std::string SocketAddress::text() const {
  if (!is_v6()) return text_of(v4());
  char ip[INET6_ADDRSTRLEN] = "?";
  inet_ntop(AF_INET6, &storage_.sin6_addr, ip, sizeof ip);
  return std::string("[") + ip + "]:" + std::to_string(ntohs(storage_.sin6_port));
}

arena::OsFile open_socket_for(const SocketAddress& address, int type) {
  arena::OsFile opened(
      socket(address.is_v6() ? AF_INET6 : AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int is_v6_only = 0;
  if (opened.is_open() && address.is_v6())
    (void)setsockopt(opened.fd(), IPPROTO_IPV6, IPV6_V6ONLY, &is_v6_only, sizeof is_v6_only);
  return opened;
}

}  // namespace casbook::transport
