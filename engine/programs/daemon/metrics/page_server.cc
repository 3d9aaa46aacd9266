#include "daemon/metrics/page_server.h"

#include <poll.h>
#include <strings.h>
#include <sys/socket.h>

#include <cerrno>
#include <optional>
#include <sstream>
#include <vector>

#include "base/clock.h"
#include "support/listen_address.h"

namespace casbook::daemon {
namespace {

// Returns what follows `prefix`, without surrounding white space. The case of the prefix is
// ignored.
std::optional<std::string> find_text_after(const std::string& text, std::string_view prefix) {
  constexpr const char* kSpace = " \t\r";
  if (strncasecmp(text.c_str(), prefix.data(), prefix.size()) != 0) return std::nullopt;
  std::string rest = text.substr(prefix.size());
  rest.erase(0, rest.find_first_not_of(kSpace));
  rest.erase(rest.find_last_not_of(kSpace) + 1);
  return rest;
}

std::string remove_port(const std::string& authority) {
  const size_t colon = authority.find_last_not_of("0123456789");
  const bool has_port = colon != std::string::npos && authority[colon] == ':';
  return has_port ? authority.substr(0, colon) : authority;
}

}  // namespace

HttpRequest parse_http_request(const std::string& text) {
  HttpRequest request;
  std::istringstream lines(text);
  std::string line, target, authority;
  std::getline(lines >> std::ws, line);
  std::istringstream(line) >> request.method >> target;
  while (std::getline(lines, line) && !line.empty() && line != "\r") {
    // Several Host headers make a list, which is not the name of any host.
    if (const auto host = find_text_after(line, "Host:"))
      authority += (authority.empty() ? "" : ", ") + *host;
    if (const auto credentials = find_text_after(line, "Authorization:"))
      request.password = find_text_after(*credentials, "Bearer ").value_or("");
  }
  request.path = target.substr(0, target.find('?'));
  if (const auto url = find_text_after(request.path, "http://")) {
    authority = url->substr(0, url->find('/'));
    request.path = url->substr(authority.size());
  }
  request.host = normalize_host_name(remove_port(authority));
  return request;
}

std::string normalize_host_name(std::string name) {
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (name.size() > 1 && name.ends_with('.')) name.pop_back();
  return name;
}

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
  const HttpRequest request = parse_http_request(text);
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
