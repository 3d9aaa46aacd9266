#include "daemon/cluster/caller_socket.h"

#include <array>

#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "arena/host_holders.h"
#include "arena/local_socket.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr uint32_t kCallListenerId = base::kAllCallers;
constexpr int kCallerBacklog = 1024;
constexpr int64_t kCallerRefreshNs = 1000 * base::kNsPerMs;
// Refusals can be longer than their calls, and this is several times what a caller may have sent.
constexpr size_t kUnreadAnswerBytesMax = 8 << 20;
// The journal and the ID runs must always be able to open their files.
constexpr rlim_t kDescriptorsNotForCallers = 256;

size_t count_callers_max() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur - std::min(kDescriptorsNotForCallers, limit.rlim_cur / 2);
}

}  // namespace

Result<std::unique_ptr<CallerSocket>> CallerSocket::open(std::string book_path, Handlers handlers) {
  arena::OsFile epoll(epoll_create1(EPOLL_CLOEXEC));
  if (!epoll.is_open()) return arena::os_error(errno, "open", "an epoll descriptor");
  std::unique_ptr<CallerSocket> socket(
      new CallerSocket(std::move(book_path), std::move(handlers), std::move(epoll)));
  socket->refresh();
  return socket;
}

CallerSocket::CallerSocket(std::string book_path, Handlers handlers, arena::OsFile epoll)
    : book_path_(std::move(book_path)),
      path_(arena::call_socket_path(book_path_)),
      handlers_(std::move(handlers)),
      epoll_(std::move(epoll)) {}

CallerSocket::~CallerSocket() {
  if (has_name()) unlink(path_.c_str());
}

bool CallerSocket::has_name() const {
  struct stat named{};
  return listener_.is_open() && lstat(path_.c_str(), &named) == 0 &&
         arena::identity_of(named) == identity_;
}

bool CallerSocket::watch(int operation, const arena::OsFile& socket, uint32_t id,
                         uint32_t events) const {
  epoll_event event{.events = events, .data = {.u32 = id}};
  return epoll_ctl(epoll_.fd(), operation, socket.fd(), &event) == 0;
}

Result<void> CallerSocket::listen() {
  listener_.close();
  auto listener = arena::listen_at(path_, kCallerBacklog);
  if (!listener) return listener.error();
  struct stat named{};
  // Edge-triggered, so that a caller that cannot be accepted yet does not keep the thread busy.
  if (lstat(path_.c_str(), &named) != 0 ||
      !watch(EPOLL_CTL_ADD, *listener, kCallListenerId, EPOLLIN | EPOLLET))
    return arena::os_error(errno, "listen on", path_);
  identity_ = arena::identity_of(named);
  listener_ = std::move(*listener);
  return {};
}

void CallerSocket::refresh() {
  auto ready = has_name() ? Result<void>() : listen();
  if (ready) ready = arena::provide_holders_file(book_path_);
  arena::share_with_writers(path_, book_path_);
  // A daemon that starts without a book builds it within moments.
  const bool has_book = access(book_path_.c_str(), F_OK) == 0;
  next_refresh_ns_ = has_book ? base::monotonic_ns() + kCallerRefreshNs : 0;
  if (ready) return void(clear_trouble("forwarding_unavailable"));
  raise_trouble({.name = "forwarding_unavailable",
                 .text = ready.error().message() +
                         ". Calls on this host may fail while another host leads. The daemon "
                         "retries every second"});
}

void CallerSocket::serve(std::chrono::milliseconds timeout) {
  std::array<epoll_event, 64> events{};
  const int count =
      epoll_wait(epoll_.fd(), events.data(), events.size(), static_cast<int>(timeout.count()));
  for (const epoll_event& event : std::span(events).first(std::max(count, 0)))
    if (event.data.u32 == kCallListenerId)
      accept_waiting();
    else
      handle(event.data.u32);
  if (base::monotonic_ns() < next_refresh_ns_) return;
  refresh();
  accept_waiting();
}

void CallerSocket::accept_waiting() {
  const size_t callers_max = count_callers_max();
  while (listener_.is_open() && connections_.size() < callers_max) {
    arena::OsFile socket(accept4(listener_.fd(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.is_open()) return;
    // Bounded by the connections.
    while (++last_caller_ == kCallListenerId || connections_.contains(last_caller_)) {
    }
    if (!watch(EPOLL_CTL_ADD, socket, last_caller_, EPOLLIN)) return;
    const std::lock_guard lock(mutex_);
    connections_.emplace(last_caller_, Connection{std::move(socket)});
  }
}

void CallerSocket::handle(uint32_t caller) {
  const auto found = connections_.find(caller);
  if (found == connections_.end()) return;
  Connection& connection = found->second;
  bool is_open = arena::receive_available(connection.socket, connection.received);
  {
    const std::lock_guard lock(mutex_);
    send_unsent(caller, connection);
    is_open &= !connection.is_cut_off;
    if (!is_open) connections_.erase(found);
  }
  if (is_open) {
    if (!connection.received.empty()) handlers_.submit(caller, connection.received);
    return;
  }
  handlers_.forget(caller);
  accept_waiting();
}

void CallerSocket::send_unsent(uint32_t caller, Connection& connection) const {
  connection.is_cut_off |= !arena::send_available(connection.socket, connection.unsent) ||
                           connection.unsent.size() > kUnreadAnswerBytesMax;
  // The thread that serves then sees the end of the connection.
  if (connection.is_cut_off) shutdown(connection.socket.fd(), SHUT_RDWR);
  const bool awaits_room = !connection.unsent.empty();
  if (std::exchange(connection.awaits_room, awaits_room) != awaits_room)
    watch(EPOLL_CTL_MOD, connection.socket, caller, awaits_room ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

void CallerSocket::deliver(replicate::CallerMails&& mails) {
  const std::lock_guard lock(mutex_);
  for (const auto& [caller, output] : mails) {
    const auto found = connections_.find(caller);
    if (found == connections_.end()) continue;
    Connection& connection = found->second;
    connection.unsent.insert(connection.unsent.end(), output.frames.begin(), output.frames.end());
    connection.is_cut_off |= output.must_close;
    send_unsent(caller, connection);
  }
}

}  // namespace casbook::daemon
