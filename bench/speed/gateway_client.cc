#include "speed/gateway_client.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "speed/payment_maker.h"

namespace casbook::bench {
namespace {

// The gateway's default for max_arguments allows no more in a command that has options.
constexpr uint32_t kCommandPaymentsMax = 254;
constexpr int kPatienceMs = 60'000;
constexpr size_t kInputBytes = 256 << 10;

[[noreturn]] void give_up(std::string_view why) {
  std::fprintf(stderr, "benchmark: gateway: %s\n", std::string(why).c_str());
  _exit(1);
}

// Appends a number as a bulk string of RESP.
void append_number(std::string& out, uint64_t number) {
  std::array<char, 20> digits;
  const char* const end = std::to_chars(digits.begin(), digits.end(), number).ptr;
  const auto length = static_cast<size_t>(end - digits.data());
  out += '$';
  if (length >= 10) out += static_cast<char>('0' + length / 10);
  out += static_cast<char>('0' + length % 10);
  out.append("\r\n").append(digits.data(), length).append("\r\n");
}

int connect_to(const std::string& ip, uint16_t port) {
  sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(port)};
  const int parsed = inet_pton(AF_INET, ip.c_str(), &address.sin_addr);
  CASBOOK_ASSERT(parsed == 1);
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) return fd;
  give_up("it does not listen");
}

// Returns the events that have occurred.
int await_events(int fd, short events) {
  pollfd watched{.fd = fd, .events = events};
  if (poll(&watched, 1, kPatienceMs) != 1) give_up("it does not answer");
  return watched.revents;
}

}  // namespace

GatewayClient::GatewayClient(const std::string& ip, uint16_t port, uint64_t account_count,
                             uint64_t series)
    : socket_(connect_to(ip, port)),
      account_count_(account_count),
      random_(series),
      input_(kInputBytes) {
  CASBOOK_ASSERT(account_count >= 2);
  const int yes = 1;
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
}

GatewayClient::~GatewayClient() { close(socket_); }

void GatewayClient::log_in(std::string_view password) {
  CASBOOK_ASSERT(unanswered_ == 0);
  command_ = "*2\r\n$4\r\nAUTH\r\n$" + std::to_string(password.size());
  command_.append("\r\n").append(password).append("\r\n");
  unanswered_ = 1;
  send_command();
  await_replies();
}

void GatewayClient::pay(uint32_t count) {
  CASBOOK_ASSERT(unanswered_ == 0);
  const auto now_ms = static_cast<uint64_t>(base::wall_clock_ms());
  const Random first_random = random_;
  // Progress: backpressure ends when the daemon has caught up.
  do {
    random_ = first_random;
    has_met_backpressure_ = false;
    unanswered_ = count;
    for (uint32_t sent = 0; sent < count; sent += kCommandPaymentsMax) {
      write_command(std::min(count - sent, kCommandPaymentsMax), now_ms);
      send_command();
    }
    await_replies();
    is_resending_ = has_met_backpressure_;
  } while (is_resending_);
}

void GatewayClient::await_replies() {
  while (unanswered_ > 0) {
    await_events(socket_, POLLIN);
    receive();
  }
}

void GatewayClient::write_command(uint32_t count, uint64_t now_ms) {
  command_.clear();
  command_.append("*").append(std::to_string(7 + 4 * count));
  command_.append("\r\n$16\r\nCASBOOK.PAYBATCH\r\n$3\r\nEUR\r\n");
  append_number(command_, count);
  for (uint32_t i = 0; i < count; ++i) {
    const auto [from, to] = random_.two_below(account_count_);
    std::array<char, 36> id;
    write_uuid7(id.data(), random_, now_ms);
    command_.append("$36\r\n").append(id.data(), id.size()).append("\r\n");
    append_number(command_, from + 1);
    append_number(command_, to + 1);
    command_.append("$4\r\n0.01\r\n");
  }
  command_.append("$5\r\nLEVEL\r\n$7\r\ndurable\r\n$7\r\nTIMEOUT\r\n$5\r\n60000\r\n");
}

// Reads replies while the socket is full, because the gateway may be waiting to send them.
void GatewayClient::send_command() {
  for (std::string_view rest = command_; !rest.empty();) {
    const ssize_t sent = send(socket_, rest.data(), rest.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) give_up("the connection broke");
    if (sent > 0) {
      rest.remove_prefix(static_cast<size_t>(sent));
    } else if ((await_events(socket_, POLLIN | POLLOUT) & POLLIN) != 0) {
      receive();
    }
  }
}

// The reply to a batch is the header of an array, followed by one line for each payment.
void GatewayClient::receive() {
  const ssize_t got = recv(socket_, &input_[input_bytes_], input_.size() - input_bytes_, 0);
  if (got <= 0) give_up("the connection broke");
  std::string_view rest(input_.data(), input_bytes_ + static_cast<size_t>(got));
  for (size_t end = rest.find('\n'); end != std::string_view::npos; end = rest.find('\n')) {
    const bool is_done = rest.starts_with("+paid ") || rest.starts_with("+OK") ||
                         (is_resending_ && rest.starts_with("+replayed "));
    if (unanswered_ > 0 && (is_done || rest.starts_with("-CASBOOK backpressure "))) {
      has_met_backpressure_ |= !is_done;
      --unanswered_;
    } else if (!rest.starts_with('*')) {
      give_up(rest.substr(0, end));
    }
    rest.remove_prefix(end + 1);
  }
  std::memmove(input_.data(), rest.data(), rest.size());
  input_bytes_ = rest.size();
}

}  // namespace casbook::bench
