#include "speed/load/resp_connection.h"

#include <cerrno>
#include <charconv>
#include <cstring>
#include <stdexcept>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"

namespace casbook::load {
namespace {

constexpr int kSilenceSecondsMax = 120;
constexpr size_t kInputBytes = 64 << 10;

int connect_to(const std::string& endpoint) {
  const size_t colon = endpoint.find(':');
  sockaddr_in address{.sin_family = AF_INET};
  if (colon == std::string::npos ||
      inet_pton(AF_INET, endpoint.substr(0, colon).c_str(), &address.sin_addr) != 1)
    throw std::runtime_error("expected IP:PORT: " + endpoint);
  address.sin_port = htons(std::stoi(endpoint.substr(colon + 1)));
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) return fd;
  close(fd);
  throw std::runtime_error("cannot connect to " + endpoint);
}

}  // namespace

RespConnection::RespConnection(const std::string& endpoint)
    : socket_(connect_to(endpoint)), input_(kInputBytes) {
  const int yes = 1;
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
  const timeval timeout{.tv_sec = kSilenceSecondsMax};
  setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
}

RespConnection::~RespConnection() { close(socket_); }

// Receives replies while the socket is full, because the gateway may be waiting to send them.
void RespConnection::send(std::string_view bytes) {
  while (!bytes.empty()) {
    await_before_deadline(POLLOUT);
    const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(sent);
      continue;
    }
    pollfd watched{.fd = socket_, .events = POLLIN | POLLOUT};
    if (errno != EAGAIN || poll(&watched, 1, kSilenceSecondsMax * 1000) != 1)
      throw std::runtime_error("the gateway takes no more requests");
    if ((watched.revents & POLLIN) != 0) receive();
  }
}

RespItem RespConnection::read() {
  const std::string_view line = read_line();
  RespItem item{.type = line[0], .text = line.substr(1)};
  if (item.type == '+' || item.type == '-') return item;
  std::from_chars(item.text.begin(), item.text.end(), item.number);
  if (item.type != '$' || item.number < 0) return item;
  while (std::ssize(unread_) - 2 < item.number) receive();
  item.text = unread_.substr(0, item.number);
  unread_.remove_prefix(item.number + 2);
  return item;
}

void RespConnection::skip(int64_t value_count) {
  CASBOOK_ASSERT(value_count >= 0);
  for (; value_count > 0; --value_count) {
    const RespItem item = read();
    if (item.type == '*' && item.number > 0) value_count += item.number;
  }
}

std::string_view RespConnection::read_line() {
  size_t end = unread_.find('\n');
  for (; end == std::string_view::npos; end = unread_.find('\n')) receive();
  if (end < 2) throw std::runtime_error("the gateway sent an empty line");
  const std::string_view line = unread_.substr(0, end - 1);
  unread_.remove_prefix(end + 1);
  return line;
}

void RespConnection::await_before_deadline(short events) const {
  if (deadline_ns_ == 0) return;
  const int64_t left_ms = (deadline_ns_ - base::monotonic_ns()) / base::kNsPerMs;
  pollfd watched{.fd = socket_, .events = events};
  if (left_ms < 0 || poll(&watched, 1, static_cast<int>(left_ms)) == 0) throw DeadlinePassed();
}

void RespConnection::receive() {
  await_before_deadline(POLLIN);
  const size_t kept = unread_.size();
  if (kept > 0) std::memmove(input_.data(), unread_.data(), kept);
  if (kept == input_.size()) input_.resize(2 * kept);  // It holds at most the replies to one batch.
  const ssize_t received = recv(socket_, &input_[kept], input_.size() - kept, 0);
  if (received <= 0) throw std::runtime_error("the gateway does not answer");
  unread_ = {input_.data(), kept + received};
}

}  // namespace casbook::load
