// An IPv4 or IPv6 address with a port, in the form that sockets take.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>

#include <netinet/in.h>
#include <sys/socket.h>

#include "arena/os_file.h"

namespace casbook::transport {

class SocketAddress {
 public:
  SocketAddress() = default;
  explicit SocketAddress(const sockaddr_in& address);
  // An IPv4-mapped address becomes the IPv4 address that it stands for.
  explicit SocketAddress(const sockaddr_in6& address);
  // Parses an IP address without brackets. No name is looked up.
  static std::optional<SocketAddress> parse(const std::string& ip, uint16_t port);

  bool is_v6() const { return storage_.sin6_family == AF_INET6; }
  bool is_wildcard() const;
  // Returns false for a wildcard, a multicast group and the reserved range of IPv4.
  bool is_of_one_host() const;
  // Returns whether a socket that is bound here can send to `peer`. Only the IPv6 wildcard serves
  // both versions of IP.
  bool can_reach(const SocketAddress& peer) const;
  // Returns this address as an IPv6 socket takes it, which is the mapped form for IPv4.
  SocketAddress to_v6() const;

  // Precondition: !is_v6().
  sockaddr_in v4() const;
  const sockaddr* raw() const { return reinterpret_cast<const sockaddr*>(&storage_); }
  sockaddr* raw() { return reinterpret_cast<sockaddr*>(&storage_); }
  socklen_t bytes() const { return is_v6() ? sizeof(sockaddr_in6) : sizeof(sockaddr_in); }
  // Returns the address and port as in a configuration, with brackets around an IPv6 address.
  std::string text() const;

  bool operator==(const SocketAddress& other) const {
    return std::memcmp(&storage_, &other.storage_, sizeof storage_) == 0;
  }

 private:
  // For IPv4 it holds a sockaddr_in, followed by zeros. Both begin with the family and the port.
  sockaddr_in6 storage_{};
};

// Opens a non-blocking socket of `type` for the IP version of `address`. An IPv6 socket serves IPv4
// too, whatever the host's default is. If the result is not open, errno has the reason.
arena::OsFile open_socket_for(const SocketAddress& address, int type);

}  // namespace casbook::transport
