// A client that sends batches of payments to a gateway over TCP, one batch at a time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "harness.h"

namespace casbook::bench {

// Ends the process if the connection breaks, or if any reply is not `paid`.
class GatewayClient {
 public:
  // Waits until the gateway listens. The accounts have the IDs 1 to `account_count`.
  // Precondition: `ip` is an IPv4 address, and there are at least two accounts.
  GatewayClient(const std::string& ip, uint16_t port, uint64_t account_count, uint64_t series);
  ~GatewayClient();
  GatewayClient(const GatewayClient&) = delete;
  GatewayClient& operator=(const GatewayClient&) = delete;

  // Sends `count` payments with IDs in sequence, as a pipeline of CASBOOK.PAYBATCH, and returns
  // when all of them are durable.
  void pay(uint32_t count);

 private:
  void write_command(uint32_t count);
  void send_command();
  void receive();

  int socket_ = -1;
  const uint64_t account_count_;
  uint64_t last_id_;
  Random random_;
  std::string command_;
  std::vector<char> input_;
  size_t input_bytes_ = 0;  // of a line that is not complete yet
  uint32_t unanswered_ = 0;
};

}  // namespace casbook::bench
