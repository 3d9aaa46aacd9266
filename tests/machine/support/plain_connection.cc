#include "machine/support/plain_connection.h"

#include <poll.h>
#include <sys/socket.h>

#include "base/error.h"
#include "client/wire/socket.h"
#include "machine/support/gateways.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

Result<client::RespValue> PlainConnection::ask(const std::vector<std::string>& words,
                                               int64_t timeout_ns, const std::stop_token& stop) {
  const int64_t until_ns = scheduler().now_ns() + timeout_ns;
  if (!socket_.is_open() && !try_connect(until_ns, stop)) return break_off("no connection");
  std::string request;
  client::encode_request(words, request);
  if (send(socket_.fd(), request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request))
    return break_off("the request was not sent");
  client::RespParser parser;
  std::vector<client::RespValue> replies;
  while (replies.empty()) {
    if (!await_event(POLLIN, until_ns, stop)) return break_off("no reply");
    char bytes[1024];
    const ssize_t count = recv(socket_.fd(), bytes, sizeof bytes, 0);
    if (count <= 0) return break_off("the connection was closed");
    must(parser.feed({bytes, static_cast<size_t>(count)}, replies), "the reply to " + words[0]);
  }
  if (replies[0].type != client::RespValue::Type::error) return replies[0];
  return base::error_of(Code::outcome_unknown, replies[0].text);
}

bool PlainConnection::await_event(short event, int64_t until_ns,
                                  const std::stop_token& stop) const {
  constexpr int kLookMs = 20;
  pollfd source{.fd = socket_.fd(), .events = event};
  while (scheduler().now_ns() < until_ns && !stop.stop_requested())
    if (poll(&source, 1, kLookMs) != 0) return true;
  return false;
}

bool PlainConnection::try_connect(int64_t until_ns, const std::stop_token& stop) {
  const auto addresses = must(client::resolve_address({address_, kGatewayPort}, false), address_);
  socket_ = must(client::start_connecting(addresses[0]), address_);
  return await_event(POLLOUT, until_ns, stop) && client::check_connected(socket_);
}

Error PlainConnection::break_off(const char* cause) {
  socket_.close();
  return base::error_of(Code::outcome_unknown, cause);
}

}  // namespace casbook::machine
