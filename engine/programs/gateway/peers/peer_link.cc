#include "gateway/peers/peer_link.h"

#include <cstring>
#include <thread>

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>

#include "gateway/protocol/reply.h"

namespace casbook::gateway {

namespace {

using PeerClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kConnectTimeMax{300}, kPeerRetryPause{10};
constexpr size_t kPeerAnswerBytesMax = 64 << 20;

Error peer_error(std::string why) { return base::error_of(Code::io_error, std::move(why)); }

bool wait_until_ready(int fd, short events, PeerClock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - PeerClock::now());
  pollfd asked{fd, events};
  return left.count() > 0 && poll(&asked, 1, static_cast<int>(left.count())) != 0;
}

Result<arena::OsFile> connect_to(const Endpoint& endpoint, PeerClock::time_point deadline) {
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (const int failure =
          getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found))
    return peer_error(gai_strerror(failure));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(found, freeaddrinfo);
  int failure = 0;
  for (const addrinfo* address = found; address; address = address->ai_next) {
    arena::OsFile opened(socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    failure = opened.is_open() && connect(opened.fd(), address->ai_addr, address->ai_addrlen) == 0
                  ? 0
                  : errno;
    socklen_t bytes = sizeof failure;
    if (failure == EINPROGRESS) {
      failure = ETIMEDOUT;
      if (wait_until_ready(opened.fd(), POLLOUT,
                           std::min(deadline, PeerClock::now() + kConnectTimeMax)))
        getsockopt(opened.fd(), SOL_SOCKET, SO_ERROR, &failure, &bytes);
    }
    if (failure != 0) continue;
    const int on = 1;
    setsockopt(opened.fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return opened;
  }
  return peer_error(std::strerror(failure));
}

// Returns nothing while the answer is incomplete.
std::optional<Result<std::string>> take_answer(std::string_view input) {
  const size_t end = input.find("\r\n");
  if (input.size() > kPeerAnswerBytesMax) return peer_error("the reply is larger than 64MiB");
  if (end == input.npos) return std::nullopt;
  if (input[0] != '$') return std::string(input.substr(0, end));
  const auto bytes = parse_integer<uint32_t>(input.substr(1, end - 1));
  if (!bytes) return peer_error("the server is not a casbook gateway");
  if (input.size() < end + 4 + *bytes) return std::nullopt;
  return std::string("$").append(input.substr(end + 2, *bytes));
}

Result<std::string> send_and_receive(Channel& channel, std::string_view request,
                                     PeerClock::time_point deadline) {
  const auto broken = [&] {
    return peer_error("the connection was closed" + channel.describe_failure());
  };
  while (!request.empty()) {
    const auto sent = channel.write(request);
    if (sent.has_ended) return broken();
    request.remove_prefix(sent.bytes);
    if (sent.bytes == 0 &&
        !wait_until_ready(channel.fd(), channel.must_read_to_write() ? POLLIN : POLLOUT, deadline))
      return peer_error("timed out while sending the request");
  }
  std::string input;
  for (std::array<char, 32 << 10> buffer;;) {
    if (!wait_until_ready(channel.fd(), channel.must_write_to_read() ? POLLOUT : POLLIN, deadline))
      return peer_error("timed out while waiting for the reply");
    const auto got = channel.read(buffer);
    if (got.has_ended) return broken();
    if (auto answer = take_answer(input.append(buffer.data(), got.bytes))) return *answer;
  }
}

}  // namespace

Result<PeerAccess> load_peer_access(const GatewayConfig& config) {
  auto tls = load_client_tls(config.tls, config.peer_ca);
  if (!tls) return tls.error();
  PeerAccess access{config.peer_user, {}, std::move(*tls)};
  if (config.peer_password_file.empty()) return access;
  auto password = read_password("peer_password_file", config.peer_password_file);
  if (!password) return password.error();
  access.password = std::move(*password);
  return access;
}

void PeerLink::renew(PeerAccess access) {
  access_ = std::move(access);
  for (auto& [group, peer] : peers_) peer.channel.reset();
}

Result<std::string> PeerLink::try_exchange(PeerConnection& peer, const std::string& request,
                                           Deadline deadline) {
  if (!peer.channel) {
    auto socket = connect_to(*peer.endpoint, deadline);
    if (!socket) return socket.error();
    peer.channel.emplace(std::move(*socket), access_.tls.get(), peer.endpoint->host);
    if (!access_.password.empty()) {
      Reply login;
      login.array(3).text("AUTH").text(access_.user).text(access_.password);
      auto answer = send_and_receive(*peer.channel, login.bytes(), deadline);
      if (!answer || *answer != "+OK") return answer;
    }
  }
  return send_and_receive(*peer.channel,
                          Reply().array(2).text("CASBOOK.GROUP").text(request).bytes(), deadline);
}

void PeerLink::take_next_host(uint32_t group, PeerConnection& peer) {
  const std::vector<std::string> hosts = sharding::split_hosts(hosts_of_(group));
  peer.endpoint = hosts.empty() ? std::nullopt : Endpoint::parse(hosts[peer.turn++ % hosts.size()]);
}

Result<std::string> PeerLink::exchange(uint32_t group, const std::string& request,
                                       std::chrono::milliseconds timeout) {
  const Deadline deadline = PeerClock::now() + timeout;
  PeerConnection& peer = peers_[group];
  // The gateway of a replaced book may still answer at the former address.
  if (std::string hosts = hosts_of_(group); hosts != peer.hosts) {
    peer.endpoint.reset();
    peer.channel.reset();
    peer.hosts = std::move(hosts);
  }
  if (!peer.endpoint) take_next_host(group, peer);
  std::string why;
  for (uint32_t tries = 0; peer.endpoint; ++tries) {
    const auto answer = try_exchange(peer, request, deadline);
    if (answer && answer->starts_with('$')) return answer->substr(1);
    peer.channel.reset();
    const std::string said = answer ? answer->substr(!answer->empty()) : answer.error().detail;
    // If the deadline cut this attempt short, the previous error is more informative.
    if (answer || why.empty() || PeerClock::now() < deadline)
      why = peer.endpoint->text() + ": " + said;
    if (said.starts_with("NOAUTH") || said.starts_with("NOPERM") || said.starts_with("WRONGPASS"))
      return base::error_of(Code::no_permission, why + (why.ends_with('.') ? "" : ".") +
                                                     " Check peer_user and peer_password_file");
    if (said.starts_with("ERR")) return peer_error(why);
    const bool is_redirect = said.starts_with("MOVED ") || said.starts_with("ASK ");
    peer.endpoint = is_redirect ? Endpoint::parse(said.substr(said.rfind(' ') + 1)) : std::nullopt;
    if (!peer.endpoint) take_next_host(group, peer);
    if (PeerClock::now() + kPeerRetryPause > deadline) return peer_error(why);
    if (tries > 1) std::this_thread::sleep_for(kPeerRetryPause);
  }
  return peer_error("the addresses of the group's gateways are not known yet");
}

}  // namespace casbook::gateway
