#include "arena/local_socket.h"

#include <algorithm>
#include <cerrno>

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/clock.h"
#include "base/error.h"

namespace casbook::arena {

namespace {

struct LocalEndpoint {
  OsFile socket;
  sockaddr_un address{};

  const sockaddr* name() const { return reinterpret_cast<const sockaddr*>(&address); }
};

Result<LocalEndpoint> make_endpoint(const std::string& path) {
  if (auto fits = check_socket_path(path); !fits) return fits.error();
  reserve_standard_streams();
  LocalEndpoint endpoint{OsFile(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0))};
  if (!endpoint.socket.is_open()) return os_error(errno, "open", "a socket for " + path);
  endpoint.address.sun_family = AF_UNIX;
  path.copy(endpoint.address.sun_path, path.size());
  return endpoint;
}

bool await_socket(const OsFile& socket, short events, int64_t until_ns) {
  for (int64_t now_ns = base::monotonic_ns(); now_ns < until_ns; now_ns = base::monotonic_ns()) {
    const int64_t left_ms = std::min<int64_t>((until_ns - now_ns) / base::kNsPerMs + 1, INT32_MAX);
    pollfd ready{socket.fd(), events, 0};
    const int count = poll(&ready, 1, static_cast<int>(left_ms));
    if (count > 0) return true;
    if (count < 0 && errno != EINTR) return false;
  }
  return false;
}

}  // namespace

Result<void> check_socket_path(const std::string& path) {
  constexpr size_t kPathBytes = sizeof(sockaddr_un::sun_path);
  if (path.size() < kPathBytes) return {};
  return base::bad_argument(path + ": expected a path shorter than " + std::to_string(kPathBytes) +
                            " bytes for a socket. Use a shorter arena.directory or book name");
}

// No process can connect before listen(), so the mode is set in time.
Result<OsFile> listen_at(const std::string& path, int backlog) {
  auto endpoint = make_endpoint(path);
  if (!endpoint) return endpoint.error();
  struct stat there;
  if (lstat(path.c_str(), &there) == 0 && S_ISSOCK(there.st_mode)) (void)unlink(path.c_str());
  const int fd = endpoint->socket.fd();
  if (bind(fd, endpoint->name(), sizeof endpoint->address) != 0)
    return os_error(errno, "bind", path);
  if (chmod(path.c_str(), 0600) != 0) return os_error(errno, "chmod", path);
  if (listen(fd, backlog) != 0) return os_error(errno, "listen on", path);
  return std::move(endpoint->socket);
}

Result<OsFile> connect_to(const std::string& path) {
  auto endpoint = make_endpoint(path);
  if (!endpoint) return endpoint.error();
  if (connect(endpoint->socket.fd(), endpoint->name(), sizeof endpoint->address) == 0)
    return std::move(endpoint->socket);
  if (errno == ENOENT || errno == ECONNREFUSED)
    return base::error_of(Code::not_served, "no daemon is listening on " + path);
  if (errno == EAGAIN)
    return base::error_of(Code::backpressure, "the daemon at " + path + " is busy");
  return os_error(errno, "connect to", path);
}

size_t receive_some(const OsFile& socket, std::span<std::byte> into, int64_t until_ns) {
  while (await_socket(socket, POLLIN, until_ns)) {
    const ssize_t count = recv(socket.fd(), into.data(), into.size(), 0);
    if (count >= 0) return static_cast<size_t>(count);
    if (errno != EAGAIN && errno != EINTR) break;
  }
  return 0;
}

bool receive_all(const OsFile& socket, std::span<std::byte> into, int64_t until_ns) {
  while (!into.empty()) {
    const size_t count = receive_some(socket, into, until_ns);
    if (count == 0) return false;
    into = into.subspan(count);
  }
  return true;
}

bool send_all(const OsFile& socket, std::span<const std::byte> bytes, int64_t until_ns) {
  while (!bytes.empty() && await_socket(socket, POLLOUT, until_ns)) {
    const ssize_t count = send(socket.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (count <= 0) return false;
    bytes = bytes.subspan(static_cast<size_t>(count));
  }
  return bytes.empty();
}

bool send_available(const OsFile& socket, std::vector<std::byte>& bytes) {
  if (bytes.empty()) return true;
  const ssize_t count = send(socket.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (count < 0) return errno == EAGAIN || errno == EINTR;
  bytes.erase(bytes.begin(), bytes.begin() + count);
  return true;
}

bool receive_available(const OsFile& socket, std::vector<std::byte>& bytes) {
  constexpr int kPiecesMax = 16;
  std::byte piece[16 << 10];
  for (int i = 0; i < kPiecesMax; ++i) {
    const ssize_t count = recv(socket.fd(), piece, sizeof piece, 0);
    if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);
    bytes.insert(bytes.end(), piece, piece + count);
    if (count < std::ssize(piece)) break;
  }
  return true;
}

Result<OsFile> connect_to_daemon(const std::string& path, const std::string& book_path) {
  auto socket = connect_to(path);
  if (!socket) return socket;
  ucred peer{};
  socklen_t bytes = sizeof peer;
  if (getsockopt(socket->fd(), SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0)
    return os_error(errno, "identify the daemon of", book_path);
  if (may_write_book(peer.uid, peer.gid, book_path)) return socket;
  return base::error_of(
      Code::foreign_file,
      path + " is served by user " + std::to_string(peer.uid) + ", who may not write the book");
}

}  // namespace casbook::arena
