// One connection to a gateway, on which every wait has a limit. One thread.
//
// TLS runs in the child process casbook-tls, because neither the command nor the library links
// OpenSSL.
#pragma once

#include <chrono>
#include <memory>
#include <stop_token>

#include "arena/os_file.h"
#include "client/wire/gateway_url.h"
#include "client/wire/resp.h"

namespace casbook::client {

// Returns a TCP socket that does not block.
Result<arena::OsFile> connect_to_host(const GatewayAddress& address,
                                      std::chrono::milliseconds timeout);
// Returns the events that have occurred, or 0 at the deadline or soon after a stop.
int await_socket(int fd, int events, std::chrono::steady_clock::time_point deadline,
                 const std::stop_token& stop = {});

class GatewayConnection {
 public:
  // Errors: io_error; bad_argument or no_permission if no retry can help.
  static Result<std::unique_ptr<GatewayConnection>> open(const GatewayAddress& address,
                                                         bool has_tls,
                                                         std::chrono::milliseconds timeout,
                                                         std::stop_token stop);
  ~GatewayConnection();

  // Sends `count` encoded requests as a pipeline, and appends their replies. It fails if no reply
  // is completed for the time `silence_max`. After an error, `replies` has those that did arrive,
  // and the connection must not be used. Errors: io_error; no_permission or bad_argument from TLS.
  Result<void> exchange(std::string_view requests, size_t count,
                        std::chrono::milliseconds silence_max, std::vector<RespValue>& replies);
  bool has_ended() const;

 private:
  GatewayConnection() = default;

  Result<void> start_tunnel(const std::string& host);
  Result<void> receive(std::vector<RespValue>& replies);
  Error explain_end(int error_number);

  arena::OsFile socket_;
  arena::OsFile tunnel_errors_;
  pid_t tunnel_ = -1;
  RespParser parser_;
  std::stop_token stop_;
};

}  // namespace casbook::client
