#include "machine/support/network.h"

#include <algorithm>
#include <cerrno>

#include <arpa/inet.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/un.h>

#include "base/assert.h"
#include "machine/support/real_call.h"
#include "machine/support/simulation.h"
#include "machine/support/socket_calls.h"

namespace casbook::machine {

namespace {

Network* the_network = nullptr;

std::string name_destination(const sockaddr* address) {
  if (address->sa_family == AF_UNIX) return reinterpret_cast<const sockaddr_un*>(address)->sun_path;
  return inet_ntoa(reinterpret_cast<const sockaddr_in*>(address)->sin_addr);
}

// Turns the socket into one end of a pair, and returns the other end.
arena::OsFile pair_socket(int fd) {
  int pair[2];
  require(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0,
          "the system refuses a socket");
  dup2(pair[0], fd);
  close(pair[0]);
  return arena::OsFile(pair[1]);
}

// A full socket is not writable, and gets an error when its peer is closed. So does a TCP socket
// that is still connecting, when it is refused.
void fill_socket(int fd) {
  const std::string filler(64 << 10, ' ');
  while (send(fd, filler.data(), filler.size(), MSG_NOSIGNAL) > 0) continue;
}

}  // namespace

int64_t draw_duration_ns(uint64_t bits) {
  test::Random& random = scheduler().random();
  const uint64_t least_ns = uint64_t{kMillisecond} << random.below(bits);
  return static_cast<int64_t>(least_ns + random.below(least_ns));
}

Network::Network()
    : wake_(eventfd(0, EFD_NONBLOCK)),
      process_(scheduler().start_process("network", [this] { relay(); })) {
  CASBOOK_ASSERT(the_network == nullptr);
  the_network = this;
}

Network::~Network() {
  scheduler().kill(process_);
  the_network = nullptr;
}

void Network::set_reach(const std::string& address, Reach reach) {
  routes_.at(address).reach = reach;
  wake();
}

void Network::release_messages() {
  for (Connection& connection : connections_)
    connection.client.held_until_ns = connection.server.held_until_ns = 0;
  wake();
}

void Network::cut_connections() {
  for (const Connection& connection : connections_)
    shutdown(connection.client.socket.fd(), SHUT_RDWR);
}

Network* Network::find() { return the_network; }

int Network::connect(int fd, const sockaddr* address, socklen_t bytes) {
  const auto found = routes_.find(name_destination(address));
  if (found == routes_.end()) return connect_directly(fd, address, bytes);
  const Route& route = found->second;
  // The real function makes a socket that outlives the calling process.
  arena::OsFile server(CASBOOK_REAL(socket)(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0));
  wake();
  if (route.port == 0) {
    if (connect_directly(server.fd(), address, bytes) != 0) return -1;
    connections_.push_back({&route, {pair_socket(fd)}, {std::move(server)}});
    return 0;
  }
  const sockaddr_in listener{.sin_family = AF_INET, .sin_port = htons(route.port)};
  arena::OsFile client = pair_socket(fd);
  if (route.reach == Reach::unreachable) {
    fill_socket(fd);
    unanswered_.push_back(std::move(client));
  } else if (connect_directly(server.fd(), reinterpret_cast<const sockaddr*>(&listener),
                              sizeof listener) == 0) {
    connections_.push_back({&route, {std::move(client)}, {std::move(server)}});
  } else {
    fill_socket(fd);
  }
  errno = EINPROGRESS;
  return -1;
}

std::vector<std::string> Network::resolve(const std::string& name) {
  std::vector<std::string> addresses = names_[name];
  if (fault_odds_ != 0 && scheduler().random().one_in(8)) addresses.clear();
  // The network may end during this wait.
  scheduler().sleep(draw_duration_ns(fault_odds_ == 0 ? 2 : 12));
  return addresses;
}

// Only this thread closes sockets and removes connections, so they stay valid while it polls.
void Network::relay() {
  for (;;) {
    int64_t until_ns = scheduler().now_ns() + kDay;
    for (Connection& each : connections_)
      until_ns = std::min({until_ns, pass_on(each, each.client, each.server),
                           pass_on(each, each.server, each.client)});
    connections_.remove_if([](const Connection& each) {
      return !each.client.socket.is_open() && !each.server.socket.is_open();
    });
    std::vector<pollfd> sources{{wake_.fd(), POLLIN, 0}};
    for (const Connection& each : connections_)
      for (const End* end : {&each.client, &each.server})
        sources.push_back({end->socket.fd(), POLLIN, 0});
    const int64_t wait_ns = until_ns - scheduler().now_ns();
    const timespec timeout{wait_ns / kSecond, wait_ns % kSecond};
    ppoll(sources.data(), sources.size(), &timeout, nullptr);
    if (eventfd_t wakes = 0; sources[0].revents != 0) eventfd_read(wake_.fd(), &wakes);
    auto connection = connections_.begin();
    for (size_t i = 1; i < sources.size(); i += 2, ++connection) {
      if (sources[i].revents != 0) receive(*connection, connection->client);
      if (sources[i + 1].revents != 0) receive(*connection, connection->server);
    }
  }
}

void Network::receive(Connection& connection, End& from) {
  constexpr int64_t kLatencyNs = 100 * kMicrosecond;
  char bytes[16 << 10];
  const ssize_t count = recv(from.socket.fd(), bytes, sizeof bytes, 0);
  if (count <= 0) return from.socket.close();
  const bool is_queued = !from.bytes.empty();
  from.bytes.append(bytes, static_cast<size_t>(count));
  if (is_queued) return;
  from.held_until_ns = scheduler().now_ns() + kLatencyNs;
  test::Random& random = scheduler().random();
  if (fault_odds_ == 0 || !random.one_in(fault_odds_)) return;
  note(&from == &connection.client ? "request held back" : "reply held back");
  from.held_until_ns = random.one_in(3) ? kNever : scheduler().now_ns() + draw_duration_ns(13);
  if (random.one_in(2)) return;
  if (random.one_in(4)) from.bytes.resize(random.below(from.bytes.size()));
  connection.client.socket.close();
}

int64_t Network::pass_on(Connection& connection, End& from, End& to) {
  const bool has_ended = !from.socket.is_open();
  if (connection.route->reach != Reach::open || !to.socket.is_open() ||
      (from.bytes.empty() && !has_ended))
    return kNever;
  const int64_t now_ns = scheduler().now_ns();
  if (now_ns < from.held_until_ns) return from.held_until_ns;
  if (from.bytes.empty()) {
    to.socket.close();
    return kNever;
  }
  const ssize_t count = send(to.socket.fd(), from.bytes.data(), from.bytes.size(), MSG_NOSIGNAL);
  from.bytes.erase(0, static_cast<size_t>(std::max<ssize_t>(count, 0)));
  if (!has_ended) return from.bytes.empty() ? kNever : now_ns + kMillisecond;
  if (&from == &connection.client)
    note(connection.route->port == 0 ? "call arrived after its close"
                                     : "request arrived after its close");
  // A server that sees the end together with a request may drop that request.
  return from.held_until_ns = now_ns + draw_duration_ns(7);
}

void Network::wake() const { eventfd_write(wake_.fd(), 1); }

}  // namespace casbook::machine
