#include "client/wire/tls_tunnel.h"

#include <fcntl.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/error.h"
#include "client/wire/socket.h"

namespace casbook::client {

std::optional<Code> find_code(std::string_view name) {
#define CASBOOK_CODE(word, number, final, text) Code::word,
  static constexpr Code kCodes[] = {CASBOOK_CODES(CASBOOK_CODE)};
#undef CASBOOK_CODE
  for (const Code code : kCodes)
    if (name == code_name(code)) return code;
  return std::nullopt;
}

Result<void> TlsTunnel::start(arena::OsFile& socket, std::string host,
                              std::vector<std::string> environment) {
  CASBOOK_ASSERT(socket.is_open() && !runner_);
  TunnelRunner::Ends ends;
  int pair[2];
  arena::reserve_standard_streams();
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
    return socket_failure(errno);
  ends.server = std::exchange(socket, arena::OsFile(pair[0]));
  ends.client = arena::OsFile(pair[1]);
  if (pipe2(pair, O_NONBLOCK | O_CLOEXEC) != 0) return socket_failure(errno);
  errors_ = arena::OsFile(pair[0]);
  ends.errors = arena::OsFile(pair[1]);
  if (host.ends_with('.')) host.pop_back();  // A certificate never has the final dot.
  auto started = TunnelRunner::start(std::move(ends), std::move(host), std::move(environment));
  if (!started) return started.error();
  runner_ = std::move(*started);
  return {};
}

std::optional<Error> TlsTunnel::read_failure() const {
  char bytes[1024];
  const ssize_t count = runner_ ? read(errors_.fd(), bytes, sizeof bytes) : 0;
  if (count <= 0) return std::nullopt;
  const std::string said(bytes, static_cast<size_t>(count));
  const auto code = find_code(said.substr(0, said.find(' ')));
  return base::error_of(code.value_or(Code::io_error), said.substr(code ? said.find(' ') + 1 : 0));
}

}  // namespace casbook::client
