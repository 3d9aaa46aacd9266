#include "gateway/peers/peer_link.h"

#include <thread>

#include <poll.h>

#include "gateway/peers/blocking_socket.h"
#include "gateway/protocol/reply.h"

namespace casbook::gateway {

namespace {

using PeerClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kConnectTimeMax{300}, kPeerRetryPause{10};
constexpr size_t kPeerAnswerBytesMax = 64 << 20;

Error peer_error(std::string why) { return base::error_of(Code::io_error, std::move(why)); }

Error broken_link(Channel& channel) {
  return peer_error("the connection was closed" + channel.describe_failure());
}

Result<void> send_all(Channel& channel, std::string_view request, PeerClock::time_point deadline) {
  while (!request.empty()) {
    const auto sent = channel.write(request);
    if (sent.has_ended) return broken_link(channel);
    request.remove_prefix(sent.bytes);
    if (sent.bytes == 0 &&
        !await_socket(channel.fd(), channel.must_read_to_write() ? POLLIN : POLLOUT, deadline))
      return peer_error("timed out while sending the request");
  }
  return {};
}

// Appends at least one reply.
Result<void> receive_some(Channel& channel, client::RespParser& parser,
                          std::vector<client::RespValue>& replies, PeerClock::time_point deadline) {
  CASBOOK_ASSERT(replies.empty());
  for (std::array<char, 32 << 10> buffer; replies.empty();) {
    if (!await_socket(channel.fd(), channel.must_write_to_read() ? POLLOUT : POLLIN, deadline))
      return peer_error("timed out while waiting for the reply");
    const auto got = channel.read(buffer);
    if (got.has_ended) return broken_link(channel);
    if (auto fed = parser.feed({buffer.data(), got.bytes}, replies); !fed) return fed.error();
  }
  return {};
}

Result<client::RespValue> send_and_receive(Channel& channel, std::string_view request,
                                           PeerClock::time_point deadline) {
  if (auto sent = send_all(channel, request, deadline); !sent) return sent.error();
  client::RespParser parser(kPeerAnswerBytesMax);
  std::vector<client::RespValue> replies;
  if (auto got = receive_some(channel, parser, replies, deadline); !got) return got.error();
  return std::move(replies[0]);
}

// The replies are small, so they fit into the buffers until all requests are written.
Result<void> pipeline_requests(Channel& channel, std::span<const std::string> requests,
                               std::chrono::milliseconds timeout,
                               const std::function<void(const std::string&)>& take) {
  Reply commands;
  for (const std::string& request : requests) commands.array(2).text("CASBOOK.GROUP").text(request);
  if (auto sent = send_all(channel, commands.bytes(), PeerClock::now() + timeout); !sent)
    return sent;
  client::RespParser parser(kPeerAnswerBytesMax);
  for (size_t left = requests.size(); left != 0;) {
    std::vector<client::RespValue> replies;
    if (auto got = receive_some(channel, parser, replies, PeerClock::now() + timeout); !got)
      return got;
    if (replies.size() > left) return peer_error("the gateway sent more replies than were due");
    left -= replies.size();
    for (const client::RespValue& reply : replies) {
      if (reply.type != client::RespValue::Type::text) return peer_error(reply.text);
      take(reply.text);
    }
  }
  return {};
}

}  // namespace

Result<PeerAccess> load_peer_access(const GatewayConfig& config) {
  auto tls = load_client_tls(config.tls, config.peer_ca);
  if (!tls) return tls.error();
  PeerAccess access{config.peer_user, {}, std::move(*tls), config.trusts_network};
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
    auto socket = connect_to_host({peer.endpoint->host, peer.endpoint->port},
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
    if (!access_.tls && !access_.trusts_network && !peer.endpoint->is_loopback())
      return base::error_of(Code::no_permission,
                            std::exchange(peer.endpoint, std::nullopt)->text() +
                                " is not a loopback address, so the link needs TLS. Set peer_ca, "
                                "or trust_network = true if the network is trusted");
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

// Only exchange() looks for the leader, so a pipeline needs the connection that it has left.
void PeerLink::exchange_all(uint32_t group, std::span<const std::string> requests,
                            std::chrono::milliseconds timeout, const TakeReply& take) {
  CASBOOK_ASSERT(!requests.empty());
  PeerConnection& peer = peers_[group];
  if (requests.size() == 1 || !peer.channel || hosts_of_(group) != peer.hosts) {
    const auto reply = exchange(group, requests.front(), timeout);
    take(reply);
    requests = requests.subspan(1);
    if (!reply || requests.empty()) return;
  }
  const auto done = pipeline_requests(*peer.channel, requests, timeout, take);
  if (done) return;
  peer.channel.reset();
  take(done.error());
}

}  // namespace casbook::gateway
