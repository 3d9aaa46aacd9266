#include "daemon/metrics/page_server.h"

#include <cerrno>
#include <vector>

#include <poll.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "support/listen_address.h"

namespace casbook::daemon {

Result<void> PageServer::listen(const std::string& address) {
  auto listener = listen_at(address);
  if (!listener) return listener.error();
  listener_ = std::move(*listener);
  return {};
}

uint16_t PageServer::port() const {
  sockaddr_in6 name{};  // sockaddr_in has its port at the same offset
  socklen_t bytes = sizeof name;
  (void)getsockname(listener_.fd(), reinterpret_cast<sockaddr*>(&name), &bytes);
  return ntohs(name.sin6_port);
}

bool PageServer::serve_until(int64_t until_ns, const arena::OsFile& stop) {
  bool can_accept = true;  // avoids spinning on the listener when descriptors run out
  for (int64_t now = base::monotonic_ns(); now < until_ns; now = base::monotonic_ns()) {
    std::erase_if(clients_, [now](const Client& client) { return now >= client.until_ns; });
    std::vector<pollfd> ready{{stop.fd(), POLLIN, 0},
                              {can_accept ? listener_.fd() : -1, POLLIN, 0}};
    for (const Client& client : clients_)
      ready.push_back(
          {client.socket.fd(), client.unsent.empty() ? short{POLLIN} : short{POLLOUT}, 0});
    if (poll(ready.data(), ready.size(), static_cast<int>((until_ns - now) / 1'000'000 + 1)) < 0)
      usleep(10'000);
    if (ready[0].revents != 0) return false;
    for (size_t i = 0; i < clients_.size(); ++i)
      if (ready[i + 2].revents != 0 && !advance(clients_[i])) clients_[i].socket.close();
    std::erase_if(clients_, [](const Client& client) { return !client.socket.is_open(); });
    if (ready[1].revents != 0) can_accept = accept_client();
  }
  return true;
}

bool PageServer::accept_client() {
  if (clients_.size() == kConnectionsMax) clients_.pop_front();
  arena::OsFile socket(accept4(listener_.fd(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (!socket.is_open()) return errno == EAGAIN || errno == ECONNABORTED;
  clients_.push_back({std::move(socket), base::monotonic_ns() + kPatienceNs});
  return true;
}

// Reads or writes as much as the socket takes. Returns false when the connection is over.
bool PageServer::advance(Client& client) const {
  if (client.unsent.empty()) {
    char bytes[4096];
    const ssize_t count = recv(client.socket.fd(), bytes, sizeof bytes, 0);
    if (count <= 0) return count < 0 && errno == EAGAIN;
    const std::string& request = client.request.append(bytes, static_cast<size_t>(count));
    if (request.find("\n\r\n") == request.npos && request.find("\n\n") == request.npos)
      return request.size() <= kRequestBytesMax;
    client.unsent = answer(request);
  }
  const ssize_t count =
      send(client.socket.fd(), client.unsent.data(), client.unsent.size(), MSG_NOSIGNAL);
  if (count < 0) return errno == EAGAIN;
  return !client.unsent.erase(0, static_cast<size_t>(count)).empty();
}

std::string PageServer::answer(const std::string& text) const {
  const PageRequest request = parse_page_request(text);
  const std::string& method = request.method;
  const Page page = method == "GET" || method == "HEAD"
                        ? pages_(request)
                        : Page{"405 Method Not Allowed", "expected GET or HEAD\n"};
  return std::string("HTTP/1.1 ") + page.status + "\r\n" + page.headers +
         "Content-Type: " + page.type +
         "; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\nAllow: GET, HEAD"
         "\r\nConnection: close\r\nContent-Length: " +
         std::to_string(page.text.size()) + "\r\n\r\n" + (method == "HEAD" ? "" : page.text);
}

}  // namespace casbook::daemon
