#include "client/wire/socket.h"

#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <spawn.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/error.h"
#include "client/wire/reply_reader.h"
#include "support/find_program.h"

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

TlsTunnel::~TlsTunnel() {
  // The program may have reaped the child, whose PID is then another process's.
  if (child_ < 0 || waitpid(child_, nullptr, WNOHANG) != 0) return;
  kill(child_, SIGKILL);
  waitpid(child_, nullptr, 0);
}

Result<void> TlsTunnel::start(arena::OsFile& socket, std::string host,
                              std::vector<std::string> environment) {
  auto program = find_program("tls", "rediss://");
  if (!program) return base::bad_argument(program.error().detail);
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
    return socket_failure(errno);
  const arena::OsFile server = std::exchange(socket, arena::OsFile(pair[0]));
  const arena::OsFile client(pair[1]);
  if (pipe2(pair, O_NONBLOCK | O_CLOEXEC) != 0) return socket_failure(errno);
  errors_ = arena::OsFile(pair[0]);
  const arena::OsFile errors(pair[1]);
  if (host.ends_with('.')) host.pop_back();  // A certificate never has the final dot.
  char* const words[] = {program->data(), host.data(), nullptr};
  std::vector<char*> variables(environment.size() + 1);
  std::ranges::transform(environment, variables.begin(), [](auto& one) { return one.data(); });
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, server.fd(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, client.fd(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, errors.fd(), STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  const int failure = posix_spawn(&child_, words[0], &actions, nullptr, words, variables.data());
  posix_spawn_file_actions_destroy(&actions);
  return failure == 0 ? Result<void>() : arena::os_error(failure, "start", *program);
}

std::optional<Error> TlsTunnel::read_failure() const {
  char bytes[1024];
  const ssize_t count = child_ < 0 ? 0 : read(errors_.fd(), bytes, sizeof bytes);
  if (count <= 0) return std::nullopt;
  const std::string said(bytes, static_cast<size_t>(count));
  const auto code = find_code(said.substr(0, said.find(' ')));
  return base::error_of(code.value_or(Code::io_error), said.substr(code ? said.find(' ') + 1 : 0));
}

}  // namespace casbook::client
