#include "tls/tunnel.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "tls/tls_client.h"

namespace casbook::tls {

namespace {

constexpr size_t kChunkBytes = 16384;  // the most that one TLS record has

// While one exists, fork() waits, so that the child does not inherit a lock that OpenSSL has taken.
// It waits for only a second, because the thread may be reading from a file system that hangs.
class OpenSslUse {
 public:
  OpenSslUse() { pthread_rwlock_rdlock(&lock); }
  OpenSslUse(const OpenSslUse&) = delete;
  ~OpenSslUse() { pthread_rwlock_unlock(&lock); }

 private:
  static void before_fork() {
    timespec end;
    clock_gettime(CLOCK_REALTIME, &end);
    ++end.tv_sec;
    has_locked = pthread_rwlock_timedwrlock(&lock, &end) == 0;
  }

  static void after_fork_in_parent() {
    if (has_locked) pthread_rwlock_unlock(&lock);
  }

  static constexpr pthread_rwlock_t kUnlocked = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
  static inline pthread_rwlock_t lock = kUnlocked;
  static inline thread_local bool has_locked = false;
  [[gnu::used]] static inline const int kRegistered =
      pthread_atfork(before_fork, after_fork_in_parent, [] { lock = kUnlocked; });
};

class Tunnel {
 public:
  Tunnel(SSL* session, const TunnelEnds& ends) : session_(session), ends_(ends) {
    CASBOOK_ASSERT(session);
  }

  // Progress: each round moves bytes, or sleeps until a socket is ready.
  Result<void> run(std::optional<OpenSslUse>& use) {
    while (!is_client_gone_) {
      has_moved_ = false;
      client_events_ = 0;
      server_events_ = 0;
      if (auto received = receive(); !received) return received;
      if (auto sent = send(); !sent) return sent;
      use.reset();
      if (!has_moved_) sleep();
      use.emplace();
    }
    return {};
  }

 private:
  Result<void> receive() {
    if (to_client_.empty()) {
      char bytes[kChunkBytes];
      const int count = SSL_read(session_, bytes, sizeof bytes);
      if (count <= 0) return note_wait(count);
      to_client_.assign(bytes, static_cast<size_t>(count));
    }
    const ssize_t count = write(ends_.client, to_client_.data(), to_client_.size());
    if (count > 0) to_client_.erase(0, static_cast<size_t>(count));
    note_client_result(count, POLLOUT);
    return {};
  }

  Result<void> send() {
    if (to_server_.empty()) {
      char bytes[kChunkBytes];
      const ssize_t count = read(ends_.client, bytes, sizeof bytes);
      note_client_result(count, POLLIN);
      if (count <= 0) return {};
      to_server_.assign(bytes, static_cast<size_t>(count));
    }
    const int count = SSL_write(session_, to_server_.data(), static_cast<int>(to_server_.size()));
    if (count <= 0) return note_wait(count);
    to_server_.clear();
    has_moved_ = true;
    return {};
  }

  void note_client_result(ssize_t count, int event) {
    if (count > 0)
      has_moved_ = true;
    else if (count < 0 && (errno == EAGAIN || errno == EINTR))
      client_events_ |= event;
    else
      is_client_gone_ = true;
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
    pollfd sockets[] = {
        {ends_.client, static_cast<short>(client_events_), 0},
        {server_events_ ? ends_.server : -1, static_cast<short>(server_events_), 0}};
    poll(sockets, 2, -1);
    is_client_gone_ |= (sockets[0].revents & (POLLHUP | POLLERR | POLLNVAL)) != 0;
  }

  SSL* const session_;
  const TunnelEnds ends_;
  std::string to_server_;
  std::string to_client_;
  int client_events_ = 0;
  int server_events_ = 0;
  bool has_moved_ = false;
  bool is_client_gone_ = false;
};

Result<void> connect_and_copy(const TunnelEnds& ends, const std::string& host,
                              const TlsFiles& files, std::optional<OpenSslUse>& use) {
  // A thread may still run while its program exits. Another distribution's configuration could name
  // modules that do not fit a linked OpenSSL.
  if (files.system) OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT | OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  const auto context = make_tls_context(files);
  if (!context) return context.error();
  const std::unique_ptr<SSL, decltype(&SSL_free)> session(SSL_new(context->get()), SSL_free);
  if (!session || SSL_set_fd(session.get(), ends.server) != 1) return Code::no_memory;
  if (!require_tls_host(session.get(), host)) return base::bad_argument("TLS: invalid host name");
  // A reply has its own length, so the client notices one that is cut short.
  SSL_set_options(session.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_set_connect_state(session.get());
  ERR_clear_error();
  for (const int fd : {ends.client, ends.server}) fcntl(fd, F_SETFL, O_NONBLOCK);
  return Tunnel(session.get(), ends).run(use);
}

}  // namespace

bool run_tunnel(const TunnelEnds& ends, const std::string& host, const Result<TlsFiles>& files) {
  std::optional<OpenSslUse> use(std::in_place);
  const auto done = files ? connect_and_copy(ends, host, *files, use) : files.error();
  OPENSSL_thread_stop();  // This would otherwise run when the thread ends, and take locks.
  if (done) return true;
  const std::string said = code_name(done.error().code) + (" " + done.error().detail);
  (void)!write(ends.errors, said.data(), said.size());
  return false;
}

}  // namespace casbook::tls
