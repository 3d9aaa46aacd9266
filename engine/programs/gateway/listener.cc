#include "gateway/listener.h"

#include <cerrno>

#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace casbook::gateway {

namespace {

constexpr int kAcceptsPerTurn = 64;
// A half-open connection counts against its user's quota, so it ends after a minute.
constexpr int kKeepAliveSeconds = 15;
constexpr int kKeepAliveProbes = 3;

arena::OsFile open_unix_socket() {
  return arena::OsFile(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

bool is_left_behind(const sockaddr_un& address) {
  struct stat status;
  if (lstat(address.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  const arena::OsFile probe = open_unix_socket();
  return connect(probe.fd(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
         errno == ECONNREFUSED;
}

Endpoint endpoint_by(int (*ask)(int, sockaddr*, socklen_t*), int fd) {
  sockaddr_storage storage;
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof storage;
  char host[NI_MAXHOST], port[NI_MAXSERV];
  if (ask(fd, address, &bytes) != 0 || storage.ss_family == AF_UNIX ||
      getnameinfo(address, bytes, host, sizeof host, port, sizeof port,
                  NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return {"localhost"};
  constexpr std::string_view kMappedV4 = "::ffff:";
  const size_t skipped = std::string_view(host).starts_with(kMappedV4) ? kMappedV4.size() : 0;
  return {host + skipped, parse_integer<uint16_t>(port).value_or(0)};
}

}  // namespace

Result<arena::OsFile> listen_at_path(const std::string& path, const std::string& book) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path)
    return bad_word("socket", "a path of at most 107 bytes, or none", path);
  path.copy(address.sun_path, path.size());
  struct stat rights;
  if (stat(book.c_str(), &rights) != 0) return arena::os_error(errno, "stat", book);
  if (is_left_behind(address)) unlink(path.c_str());
  arena::OsFile socket = open_unix_socket();
  if (bind(socket.fd(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return errno == EADDRINUSE ? base::error_of(Code::file_exists,
                                                "the socket " + path +
                                                    " is in use, possibly by another gateway. Give "
                                                    "--socket another path, or pass --socket none")
                               : arena::os_error(errno, "bind", path);
  // No client can connect before listen(). Only the book's Unix group may get group permissions.
  const bool has_group = lchown(path.c_str(), rights.st_uid, rights.st_gid) == 0 ||
                         lchown(path.c_str(), -1, rights.st_gid) == 0;
  if (chmod(path.c_str(), rights.st_mode & (has_group ? 0666 : 0606)) != 0 ||
      listen(socket.fd(), SOMAXCONN) != 0)
    return arena::os_error(errno, "cannot listen at", path);
  return socket;
}

Endpoint own_endpoint(int fd) { return endpoint_by(getsockname, fd); }
Endpoint peer_endpoint(int fd) { return endpoint_by(getpeername, fd); }

Listener::Listener(Loop& loop, arena::OsFile socket, std::string path, Admit admit)
    : socket_(std::move(socket)),
      path_(std::move(path)),
      admit_(std::move(admit)),
      poll_(loop, this, uv_poll_init, socket_.fd()) {
  resume();
}

Listener::~Listener() {
  if (!path_.empty()) unlink(path_.c_str());
}

void Listener::resume() {
  if (std::exchange(is_paused_, false))
    uv_poll_start(poll_.get(), UV_READABLE,
                  [](uv_poll_t* poll, int, int) { owner_of<Listener>(poll).accept_some(); });
}

void Listener::accept_some() {
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    arena::OsFile socket(accept4(socket_.fd(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.is_open()) {
      is_paused_ = errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM;
      if (is_paused_) uv_poll_stop(poll_.get());
      return;
    }
    if (path_.empty()) {
      const int on = 1;
      setsockopt(socket.fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      setsockopt(socket.fd(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
      setsockopt(socket.fd(), IPPROTO_TCP, TCP_KEEPIDLE, &kKeepAliveSeconds, sizeof(int));
      setsockopt(socket.fd(), IPPROTO_TCP, TCP_KEEPINTVL, &kKeepAliveSeconds, sizeof(int));
      setsockopt(socket.fd(), IPPROTO_TCP, TCP_KEEPCNT, &kKeepAliveProbes, sizeof(int));
    }
    admit_(std::move(socket));
  }
}

}  // namespace casbook::gateway
