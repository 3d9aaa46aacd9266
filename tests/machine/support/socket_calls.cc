#include "machine/support/socket_calls.h"

#include <cerrno>
#include <deque>
#include <map>
#include <span>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/assert.h"
#include "machine/support/network.h"
#include "machine/support/real_call.h"
#include "machine/support/scheduler.h"

namespace casbook::machine {

namespace {

constexpr uint64_t kDatagramsPerLoss = 200;
constexpr size_t kQueuedDatagramsMax = 1000;

// A UDP socket is an eventfd, which is readable while datagrams wait here.
struct Mailbox {
  const Process* owner = nullptr;
  uint32_t port = 0;
  std::deque<std::string> datagrams;
};

std::map<int, Mailbox> mailboxes;
// Polling every descriptor at every turn would take a third of the time. These count the calls that
// can make one ready: for each eventfd, and for all streams together.
std::map<int, uint64_t> event_writes;
uint64_t stream_calls = 0;
std::map<int, int> watching_epolls;  // A write to a descriptor also counts for its epoll.

void count_event_write(int fd) {
  ++event_writes[fd];
  if (const auto epoll = watching_epolls.find(fd); epoll != watching_epolls.end())
    ++event_writes[epoll->second];
}

int poll_for(pollfd* sources, nfds_t count, int64_t timeout_ns) {
  std::vector<const uint64_t*> counters{&stream_calls};
  for (const pollfd& source : std::span(sources, count))
    counters.push_back(&event_writes[source.fd]);
  int ready = 0;
  uint64_t seen = UINT64_MAX;
  const auto has_answer = [&] {
    uint64_t calls = 0;
    for (const uint64_t* counter : counters) calls += *counter;
    if (std::exchange(seen, calls) != calls) ready = CASBOOK_REAL(poll)(sources, count, 0);
    return ready != 0;
  };
  scheduler().wait(has_answer, timeout_ns < 0 ? kNever : scheduler().now_ns() + timeout_ns);
  return ready;
}

// Only the hosts of a stored cluster, which are in 127.255.0.0/24, differ by more than their ports.
uint32_t port_of(const void* address) {
  const auto& endpoint = *static_cast<const sockaddr_in*>(address);
  const uint32_t host = ntohl(endpoint.sin_addr.s_addr);
  return host >> 8 == 0x7fff00 ? host << 16 | endpoint.sin_port : endpoint.sin_port;
}

// A TCP socket is a local socket, whose abstract name only this process uses.
int use_local_name(decltype(&connect) call, int fd, const sockaddr* address, socklen_t bytes) {
  if (address->sa_family != AF_INET) return call(fd, address, bytes);
  sockaddr_un local{.sun_family = AF_UNIX};
  const std::string name = "casbook-machine-" + std::to_string(CASBOOK_REAL(getpid)()) + "-" +
                           std::to_string(port_of(address));
  name.copy(local.sun_path + 1, name.size());
  return call(fd, reinterpret_cast<const sockaddr*>(&local), sizeof local);
}

void deliver(uint32_t port, const iovec& datagram) {
  if (scheduler().random().one_in(kDatagramsPerLoss)) return;
  for (auto& [fd, mailbox] : mailboxes) {
    if (mailbox.port != port || !mailbox.owner->is_alive) continue;
    if (mailbox.datagrams.empty()) eventfd_write(fd, 1);
    if (mailbox.datagrams.size() < kQueuedDatagramsMax)
      mailbox.datagrams.emplace_back(static_cast<const char*>(datagram.iov_base), datagram.iov_len);
  }
}

}  // namespace

void forget_socket(int fd) {
  mailboxes.erase(fd);
  watching_epolls.erase(fd);
  ++stream_calls;
}

int connect_directly(int fd, const sockaddr* address, socklen_t bytes) {
  ++stream_calls;
  return use_local_name(CASBOOK_REAL(connect), fd, address, bytes);
}

}  // namespace casbook::machine

namespace machine = casbook::machine;

extern "C" {

int socket(int domain, int type, int) noexcept {
  if (domain != AF_INET || (type & SOCK_DGRAM) == 0)
    return machine::scheduler().own_descriptor(CASBOOK_REAL(socket)(AF_UNIX, type, 0));
  const int fd = eventfd(0, EFD_NONBLOCK);
  machine::mailboxes[fd].owner = &machine::scheduler().own_process();
  return fd;
}

int accept4(int fd, sockaddr* address, socklen_t* bytes, int flags) {
  return machine::scheduler().own_descriptor(CASBOOK_REAL(accept4)(fd, address, bytes, flags));
}

int bind(int fd, const sockaddr* address, socklen_t bytes) noexcept {
  if (!machine::mailboxes.contains(fd))
    return machine::use_local_name(CASBOOK_REAL(bind), fd, address, bytes);
  machine::mailboxes[fd].port = machine::port_of(address);
  return 0;
}

int connect(int fd, const sockaddr* address, socklen_t bytes) {
  machine::Network* const network = machine::Network::find();
  return network ? network->connect(fd, address, bytes)
                 : machine::connect_directly(fd, address, bytes);
}

// The real function only parses numbers here. glibc frees a list node by node, so lists can be
// joined.
int getaddrinfo(const char* host, const char* port, const addrinfo* hints, addrinfo** found) {
  const addrinfo numeric{.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                         .ai_socktype = hints->ai_socktype};
  int failure = CASBOOK_REAL(getaddrinfo)(host, port, &numeric, found);
  machine::Network* const network = machine::Network::find();
  if (failure == 0 || (hints->ai_flags & AI_NUMERICHOST) != 0 || !network) return failure;
  for (const std::string& address : network->resolve(host)) {
    failure = CASBOOK_REAL(getaddrinfo)(address.c_str(), port, &numeric, found);
    CASBOOK_ASSERT(failure == 0);
    found = &(*found)->ai_next;
  }
  return failure;
}

ssize_t send(int fd, const void* from, size_t bytes, int flags) {
  ++machine::stream_calls;
  return CASBOOK_REAL(send)(fd, from, bytes, flags);
}

ssize_t recv(int fd, void* into, size_t bytes, int flags) {
  ++machine::stream_calls;
  return CASBOOK_REAL(recv)(fd, into, bytes, flags);
}

int shutdown(int fd, int how) noexcept {
  ++machine::stream_calls;
  return CASBOOK_REAL(shutdown)(fd, how);
}

ssize_t write(int fd, const void* from, size_t bytes) {
  if (machine::Scheduler::find()) machine::count_event_write(fd);
  return CASBOOK_REAL(write)(fd, from, bytes);
}

int eventfd_write(int fd, eventfd_t value) { return write(fd, &value, sizeof value) < 0 ? -1 : 0; }

int poll(pollfd* sources, nfds_t count, int timeout_ms) {
  return machine::poll_for(sources, count, timeout_ms * machine::kMillisecond);
}

int ppoll(pollfd* sources, nfds_t count, const timespec* timeout, const sigset_t*) {
  return machine::poll_for(sources, count, timeout ? casbook::base::to_ns(*timeout) : -1);
}

int epoll_ctl(int epoll, int operation, int fd, epoll_event* event) noexcept {
  machine::watching_epolls[fd] = epoll;
  return CASBOOK_REAL(epoll_ctl)(epoll, operation, fd, event);
}

int epoll_wait(int fd, epoll_event* events, int count, int timeout_ms) {
  pollfd source{.fd = fd, .events = POLLIN};
  poll(&source, 1, timeout_ms);
  return CASBOOK_REAL(epoll_wait)(fd, events, count, 0);
}

int epoll_pwait(int fd, epoll_event* events, int count, int timeout_ms, const sigset_t*) {
  return epoll_wait(fd, events, count, timeout_ms);
}

int setsockopt(int, int, int, const void*, socklen_t) noexcept { return 0; }

int getsockopt(int fd, int level, int name, void* value, socklen_t* bytes) noexcept {
  if (!machine::mailboxes.contains(fd))
    return CASBOOK_REAL(getsockopt)(fd, level, name, value, bytes);
  if (name == SO_RCVBUF) *static_cast<int*>(value) = 2 << 20;
  return 0;
}

// Each piece of a message is one datagram, as UdpNetwork joins them.
int sendmmsg(int, mmsghdr* messages, unsigned count, int) {
  for (const mmsghdr& message : std::span(messages, count))
    for (const iovec& piece : std::span(message.msg_hdr.msg_iov, message.msg_hdr.msg_iovlen))
      machine::deliver(machine::port_of(message.msg_hdr.msg_name), piece);
  return static_cast<int>(count);
}

int recvmmsg(int fd, mmsghdr* messages, unsigned count, int, timespec*) {
  std::deque<std::string>& datagrams = machine::mailboxes.at(fd).datagrams;
  errno = EAGAIN;
  if (datagrams.empty()) return -1;
  const size_t taken = std::min<size_t>(count, datagrams.size());
  for (mmsghdr& message : std::span(messages, taken)) {
    const iovec& room = *message.msg_hdr.msg_iov;
    message.msg_len = datagrams.front().copy(static_cast<char*>(room.iov_base), room.iov_len);
    message.msg_hdr.msg_controllen = 0;
    datagrams.pop_front();
  }
  if (eventfd_t wakes = 0; datagrams.empty()) eventfd_read(fd, &wakes);
  return static_cast<int>(taken);
}

}  // extern "C"
