#include "gateway/peers/peer_link.h"

#include <thread>

#include <poll.h>

#include "client/wire/gateway_connection.h"
#include "gateway/protocol/reply.h"

namespace casbook::gateway {

namespace {

using PeerClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kConnectTimeMax{300}, kPeerRetryPause{10};
constexpr size_t kPeerAnswerBytesMax = 64 << 20;

Error peer_error(std::string why) { return base::error_of(Code::io_error, std::move(why)); }

Result<client::RespValue> send_and_receive(Channel& channel, std::string_view request,
                                           PeerClock::time_point deadline) {
  const auto broken = [&] {
    return peer_error("the connection was closed" + channel.describe_failure());
  };
  while (!request.empty()) {
    const auto sent = channel.write(request);
    if (sent.has_ended) return broken();
    request.remove_prefix(sent.bytes);
    if (sent.bytes == 0 &&
        !client::await_socket(channel.fd(), channel.must_read_to_write() ? POLLIN : POLLOUT,
                              deadline))
      return peer_error("timed out while sending the request");
  }
  client::RespParser parser(kPeerAnswerBytesMax);
  std::vector<client::RespValue> replies;
  for (std::array<char, 32 << 10> buffer;;) {
    if (!client::await_socket(channel.fd(), channel.must_write_to_read() ? POLLOUT : POLLIN,
                              deadline))
      return peer_error("timed out while waiting for the reply");
    const auto got = channel.read(buffer);
    if (got.has_ended) return broken();
    if (auto fed = parser.feed({buffer.data(), got.bytes}, replies); !fed) return fed.error();
    if (!replies.empty()) return std::move(replies[0]);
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

Result<client::RespValue> PeerLink::try_exchange(PeerConnection& peer, const std::string& request,
                                                 Deadline deadline) {
  if (!peer.channel) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - PeerClock::now());
    auto socket = client::connect_to_host({peer.endpoint->host, peer.endpoint->port},
                                          std::min(left, kConnectTimeMax));
    if (!socket) return socket.error();
    peer.channel.emplace(std::move(*socket), access_.tls.get(), peer.endpoint->host);
    if (!access_.password.empty()) {
      Reply login;
      login.array(3).text("AUTH").text(access_.user).text(access_.password);
      auto answer = send_and_receive(*peer.channel, login.bytes(), deadline);
      if (!answer || answer->text != "OK") return answer;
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
    if (answer && answer->type == client::RespValue::Type::text) return answer->text;
    peer.channel.reset();
    const std::string said = answer ? answer->text : answer.error().detail;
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
