// A client of the pages of a daemon that the test has started on the loopback interface.
#pragma once

#include <string>

#include <arpa/inet.h>
#include <sys/socket.h>

#include "arena/os_file.h"

namespace casbook::test_support {

inline arena::OsFile connect_to_port(uint16_t port, const std::string& ip = "127.0.0.1") {
  arena::OsFile file(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const sockaddr_in address{AF_INET, htons(port), {inet_addr(ip.c_str())}, {}};
  const timeval patience{30, 0};
  setsockopt(file.fd(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  if (connect(file.fd(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    file.close();
  return file;
}

// Sends `request`, and returns all that comes until the server hangs up.
inline std::string ask_server(const arena::OsFile& socket, const std::string& request) {
  (void)send(socket.fd(), request.data(), request.size(), MSG_NOSIGNAL);
  std::string answer;
  char piece[4096];
  for (ssize_t bytes; (bytes = read(socket.fd(), piece, sizeof piece)) > 0;)
    answer.append(piece, static_cast<size_t>(bytes));
  return answer;
}

inline std::string get_page(uint16_t port, const std::string& path,
                            const std::string& ip = "127.0.0.1") {
  return ask_server(connect_to_port(port, ip),
                    "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
}

}  // namespace casbook::test_support
