#include "client/wire/gateway_connection.h"

#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/error.h"
#include "client/wire/reply_reader.h"
#include "support/find_program.h"

namespace casbook::client {

namespace {

using SocketClock = std::chrono::steady_clock;

Error socket_failure(int error_number) {
  return base::error_of(error_number == EACCES ? Code::no_permission : Code::io_error,
                        std::strerror(error_number));
}

Result<arena::OsFile> connect_socket(const sockaddr* address, socklen_t size,
                                     std::chrono::milliseconds timeout) {
  arena::OsFile file(socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!file.is_open()) return socket_failure(errno);
  if (connect(file.fd(), address, size) == 0) return file;
  if (errno != EINPROGRESS) return socket_failure(errno);
  if (await_socket(file.fd(), POLLOUT, SocketClock::now() + timeout) == 0)
    return socket_failure(ETIMEDOUT);
  int failure = 0;
  socklen_t failure_size = sizeof failure;
  getsockopt(file.fd(), SOL_SOCKET, SO_ERROR, &failure, &failure_size);
  if (failure != 0) return socket_failure(failure);
  return file;
}

Result<arena::OsFile> connect_to_path(const std::string& path, std::chrono::milliseconds timeout) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path)
    return base::bad_argument("BOOK: expected the path of a socket to have at most 107 bytes");
  path.copy(address.sun_path, path.size());
  return connect_socket(reinterpret_cast<const sockaddr*>(&address), sizeof address, timeout);
}

}  // namespace

int await_socket(int fd, int events, SocketClock::time_point deadline,
                 const std::stop_token& stop) {
  const int64_t sleep_ms_max = stop.stop_possible() ? 50 : 60'000;
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - SocketClock::now());
    if (left.count() <= 0 || stop.stop_requested()) return 0;
    pollfd awaited{fd, static_cast<short>(events), 0};
    if (poll(&awaited, 1, static_cast<int>(std::min<int64_t>(left.count(), sleep_ms_max))) > 0)
      return awaited.revents;
  }
}

Result<arena::OsFile> connect_to_host(const GatewayAddress& address,
                                      std::chrono::milliseconds timeout) {
  const addrinfo hints{.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int failure =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (failure != 0) return base::error_of(Code::io_error, gai_strerror(failure));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  Result<arena::OsFile> connected = Code::io_error;
  for (const addrinfo* one = found; one && !connected; one = one->ai_next)
    connected = connect_socket(one->ai_addr, one->ai_addrlen, one->ai_next ? timeout / 2 : timeout);
  const int is_on = 1;
  if (connected) setsockopt(connected->fd(), IPPROTO_TCP, TCP_NODELAY, &is_on, sizeof is_on);
  return connected;
}

Result<std::unique_ptr<GatewayConnection>> GatewayConnection::open(
    const GatewayAddress& address, bool has_tls, std::chrono::milliseconds timeout,
    std::stop_token stop) {
  CASBOOK_ASSERT(!has_tls || !address.is_socket());
  auto connected = address.is_socket() ? connect_to_path(address.host, timeout)
                                       : connect_to_host(address, timeout);
  if (!connected) return connected.error();
  std::unique_ptr<GatewayConnection> connection(new GatewayConnection());
  connection->socket_ = std::move(*connected);
  connection->stop_ = std::move(stop);
  if (has_tls)
    if (auto started = connection->start_tunnel(address.host); !started) return started.error();
  return connection;
}

GatewayConnection::~GatewayConnection() {
  // The program may have reaped the child, whose PID is then another process's.
  if (tunnel_ < 0 || waitpid(tunnel_, nullptr, WNOHANG) != 0) return;
  kill(tunnel_, SIGKILL);
  waitpid(tunnel_, nullptr, 0);
}

Result<void> GatewayConnection::start_tunnel(const std::string& host) {
  auto program = find_program("tls", "rediss://");
  if (!program) return base::bad_argument(program.error().detail);
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
    return socket_failure(errno);
  const arena::OsFile server = std::exchange(socket_, arena::OsFile(pair[0]));
  const arena::OsFile command(pair[1]);
  if (pipe2(pair, O_NONBLOCK | O_CLOEXEC) != 0) return socket_failure(errno);
  tunnel_errors_ = arena::OsFile(pair[0]);
  const arena::OsFile errors(pair[1]);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, server.fd(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, command.fd(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, errors.fd(), STDERR_FILENO);
  std::string name = host;
  char* const words[] = {program->data(), name.data(), nullptr};
  pid_t child = -1;
  const int failure = posix_spawn(&child, words[0], &actions, nullptr, words, environ);
  posix_spawn_file_actions_destroy(&actions);
  if (failure != 0) return arena::os_error(failure, "start", *program);
  tunnel_ = child;
  return {};
}

Result<void> GatewayConnection::exchange(std::string_view requests, size_t count,
                                         std::chrono::milliseconds silence_max,
                                         std::vector<RespValue>& replies) {
  const size_t wanted = replies.size() + count;
  auto deadline = SocketClock::now() + silence_max;
  while (replies.size() < wanted) {
    if (!requests.empty()) {
      const ssize_t sent = ::send(socket_.fd(), requests.data(), requests.size(), MSG_NOSIGNAL);
      // After a failure, the replies that have arrived are still read, and then the end.
      if (sent >= 0 || (errno != EAGAIN && errno != EINTR))
        requests.remove_prefix(sent >= 0 ? static_cast<size_t>(sent) : requests.size());
    }
    if (await_socket(socket_.fd(), requests.empty() ? POLLIN : POLLIN | POLLOUT, deadline, stop_) ==
        0)
      return base::error_of(Code::io_error,
                            "no reply within " + base::format_duration(silence_max));
    const size_t before = replies.size();
    auto received = receive(replies);
    if (replies.size() > wanted) {
      replies.resize(wanted - count);
      return base::error_of(Code::io_error, "there are more replies than requests");
    }
    if (!received) return received;
    if (replies.size() > before) deadline = SocketClock::now() + silence_max;
  }
  return {};
}

bool GatewayConnection::has_ended() const {
  pollfd end{socket_.fd(), POLLRDHUP, 0};
  return poll(&end, 1, 0) > 0;
}

Result<void> GatewayConnection::receive(std::vector<RespValue>& replies) {
  char bytes[32 << 10];
  const ssize_t count = recv(socket_.fd(), bytes, sizeof bytes, 0);
  if (count > 0) return parser_.feed({bytes, static_cast<size_t>(count)}, replies);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  return explain_end(count == 0 ? 0 : errno);
}

// The tunnel writes its reason before it closes the socket.
Error GatewayConnection::explain_end(int error_number) {
  char bytes[1024];
  const ssize_t count = tunnel_ < 0 ? 0 : read(tunnel_errors_.fd(), bytes, sizeof bytes);
  const std::string_view said(bytes, static_cast<size_t>(std::max<ssize_t>(count, 0)));
  const size_t space = said.find(' ');
  if (const auto code = find_code(said.substr(0, space)))
    return base::error_of(*code, std::string(said.substr(space + 1)));
  if (!said.empty()) return base::error_of(Code::io_error, std::string(said));
  if (error_number != 0) return socket_failure(error_number);
  return base::error_of(Code::io_error, "the gateway closed the connection");
}

}  // namespace casbook::client
