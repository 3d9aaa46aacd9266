#include "client/wire/socket.h"

#include <cstring>

#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/un.h>

#include "base/error.h"

namespace casbook::client {

Error socket_failure(int error_number) {
  return base::error_of(error_number == EACCES ? Code::no_permission : Code::io_error,
                        std::strerror(error_number));
}

Result<std::vector<SocketAddress>> resolve_address(const GatewayAddress& address, bool may_block) {
  std::vector<SocketAddress> all;
  const auto add = [&](const void* bytes, size_t size) {
    std::memcpy(all.emplace_back(size).data(), bytes, size);
  };
  if (address.is_socket()) {
    sockaddr_un path{.sun_family = AF_UNIX};
    address.host.copy(path.sun_path, sizeof path.sun_path - 1);
    add(&path, sizeof path);
    return all;
  }
  const addrinfo hints{.ai_flags = AI_NUMERICSERV | (may_block ? 0 : AI_NUMERICHOST),
                       .ai_socktype = SOCK_STREAM};
  arena::reserve_standard_streams();  // for the resolver's sockets
  addrinfo* found = nullptr;
  const int failure =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (failure != 0) return base::error_of(Code::io_error, gai_strerror(failure));
  for (const addrinfo* one = found; one; one = one->ai_next) add(one->ai_addr, one->ai_addrlen);
  freeaddrinfo(found);
  return all;
}

Result<arena::OsFile> start_connecting(const SocketAddress& address) {
  const auto* const target = reinterpret_cast<const sockaddr*>(address.data());
  arena::reserve_standard_streams();
  arena::OsFile file(socket(target->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!file.is_open()) return socket_failure(errno);
  const int is_on = 1;
  setsockopt(file.fd(), IPPROTO_TCP, TCP_NODELAY, &is_on, sizeof is_on);
  if (connect(file.fd(), target, address.size()) == 0 || errno == EINPROGRESS) return file;
  return socket_failure(errno);
}

Result<void> check_connected(const arena::OsFile& socket) {
  int failure = 0;
  socklen_t size = sizeof failure;
  getsockopt(socket.fd(), SOL_SOCKET, SO_ERROR, &failure, &size);
  return failure == 0 ? Result<void>() : socket_failure(failure);
}

}  // namespace casbook::client
