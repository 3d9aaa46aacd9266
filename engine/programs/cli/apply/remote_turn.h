// The turn of an `apply` that pays a pain.001 through a gateway: see service/message_lock.h.
//
// It is a lease with a TTL, which a thread renews over its own connection. If the lease is lost all
// the same, its token makes the book refuse this run's further payments.
#pragma once

#include <thread>

#include <casbook/types.h>

#include "client/wire/gateway_client.h"

namespace casbook::cli {

class RemoteTurn {
 public:
  // Waits for the turn. It fails as GatewayClient does, or with no_permission.
  static Result<std::unique_ptr<RemoteTurn>> take(const std::string& url,
                                                  std::chrono::milliseconds timeout);
  // NOLINTNEXTLINE(bugprone-exception-escape): as a kill, after which the lease expires
  ~RemoteTurn();

  Position token() const { return token_; }

 private:
  RemoteTurn(client::GatewayUrl url, std::chrono::milliseconds timeout);

  Result<client::RespValue> send(const char* command, std::vector<std::string> options);
  Result<bool> try_take();
  void renew(const std::stop_token& stop);

  client::GatewayClient client_;
  const std::string owner_;
  Position token_;
  std::jthread renewer_;
};

}  // namespace casbook::cli
