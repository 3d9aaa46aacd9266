// casbook-tls HOST: carries one connection of `casbook` through TLS.
//
// Standard input is a socket to the command, and standard output is a connected socket to HOST.
// Nothing reaches HOST before its certificate is verified. The program ends when the command closes
// its socket. After any other end, standard error has the name of an error code and the reason.
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>

#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "tls/tls_client.h"

namespace casbook::tls {

namespace {

constexpr int kCommandFd = STDIN_FILENO;
constexpr int kServerFd = STDOUT_FILENO;
constexpr size_t kChunkBytes = 16384;  // the most that one TLS record has

class Tunnel {
 public:
  explicit Tunnel(SSL* session) : session_(session) { CASBOOK_ASSERT(session); }

  // Progress: each round moves bytes, or sleeps until a socket is ready.
  Result<void> run() {
    while (!is_command_gone_) {
      has_moved_ = false;
      command_events_ = 0;
      server_events_ = 0;
      if (auto received = receive(); !received) return received;
      if (auto sent = send(); !sent) return sent;
      if (!has_moved_) sleep();
    }
    return {};
  }

 private:
  Result<void> receive() {
    if (to_command_.empty()) {
      char bytes[kChunkBytes];
      const int count = SSL_read(session_, bytes, sizeof bytes);
      if (count <= 0) return note_wait(count);
      to_command_.assign(bytes, static_cast<size_t>(count));
    }
    const ssize_t count = write(kCommandFd, to_command_.data(), to_command_.size());
    if (count > 0) to_command_.erase(0, static_cast<size_t>(count));
    note_command_result(count, POLLOUT);
    return {};
  }

  Result<void> send() {
    if (to_server_.empty()) {
      char bytes[kChunkBytes];
      const ssize_t count = read(kCommandFd, bytes, sizeof bytes);
      note_command_result(count, POLLIN);
      if (count <= 0) return {};
      to_server_.assign(bytes, static_cast<size_t>(count));
    }
    const int count = SSL_write(session_, to_server_.data(), static_cast<int>(to_server_.size()));
    if (count <= 0) return note_wait(count);
    to_server_.clear();
    has_moved_ = true;
    return {};
  }

  void note_command_result(ssize_t count, int event) {
    if (count > 0)
      has_moved_ = true;
    else if (count < 0 && (errno == EAGAIN || errno == EINTR))
      command_events_ |= event;
    else
      is_command_gone_ = true;
  }

  // Notes what OpenSSL waits for, or returns why it has failed.
  Result<void> note_wait(int result) {
    const int number = errno;
    const int cause = SSL_get_error(session_, result);
    if (cause == SSL_ERROR_WANT_READ || cause == SSL_ERROR_WANT_WRITE) {
      server_events_ |= cause == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
      return {};
    }
    if (const std::string why = describe_refused_certificate(session_); !why.empty())
      return base::error_of(Code::no_permission,
                            "TLS: " + why + ". CASBOOK_TLS_CA names the authorities to trust");
    if (cause == SSL_ERROR_SSL)
      return base::error_of(Code::no_permission, "TLS: " + take_tls_reason());
    const bool has_cause = cause == SSL_ERROR_SYSCALL && number != 0 && number != EAGAIN;
    return base::error_of(Code::io_error,
                          has_cause ? std::strerror(number) : "the gateway closed the connection");
  }

  void sleep() {
    pollfd sockets[] = {{kCommandFd, static_cast<short>(command_events_), 0},
                        {server_events_ ? kServerFd : -1, static_cast<short>(server_events_), 0}};
    poll(sockets, 2, -1);
    is_command_gone_ |= (sockets[0].revents & (POLLHUP | POLLERR | POLLNVAL)) != 0;
  }

  SSL* const session_;
  std::string to_server_;
  std::string to_command_;
  int command_events_ = 0;
  int server_events_ = 0;
  bool has_moved_ = false;
  bool is_command_gone_ = false;
};

Result<void> run_tunnel(const std::string& host) {
  const auto files = read_tls_files("CASBOOK_TLS_");
  const auto context = files ? make_tls_context(*files) : files.error();
  if (!context) return context.error();
  const std::unique_ptr<SSL, decltype(&SSL_free)> session(SSL_new(context->get()), SSL_free);
  if (!session || SSL_set_fd(session.get(), kServerFd) != 1) return Code::no_memory;
  if (!require_tls_host(session.get(), host)) return base::bad_argument("TLS: invalid host name");
  // A reply has its own length, so the command notices one that is cut short.
  SSL_set_options(session.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_set_connect_state(session.get());
  ERR_clear_error();
  for (const int fd : {kCommandFd, kServerFd}) fcntl(fd, F_SETFL, O_NONBLOCK);
  return Tunnel(session.get()).run();
}

}  // namespace

}  // namespace casbook::tls

int main(int argc, char** argv) {
  if (argc != 2 || isatty(STDIN_FILENO)) {
    std::fputs("casbook-tls: do not start this program directly: give casbook a rediss:// URL\n",
               stderr);
    return 2;
  }
  // After an interrupt, the command still waits for the replies to what it has sent.
  for (const int number : {SIGINT, SIGTERM, SIGPIPE}) std::signal(number, SIG_IGN);
  const auto done = casbook::tls::run_tunnel(argv[1]);
  if (done) return 0;
  std::fprintf(stderr, "%s %s", code_name(done.error().code), done.error().detail.c_str());
  return 1;
}
