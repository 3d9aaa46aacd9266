// A client that sends batches of payments to a gateway over TCP, one batch at a time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "harness.h"

namespace casbook::bench {

// Ends the process if the connection breaks, or if a payment is refused.
class GatewayClient {
 public:
  // The accounts have the IDs 1 to `account_count`.
  // Precondition: `ip` is an IPv4 address, and there are at least two accounts.
  GatewayClient(const std::string& ip, uint16_t port, uint64_t account_count, uint64_t series);
  ~GatewayClient();
  GatewayClient(const GatewayClient&) = delete;
  GatewayClient& operator=(const GatewayClient&) = delete;

  // Logs in as the user `default`.
  void log_in(std::string_view password);
  // Sends `count` payments with UUIDv7 IDs, as a pipeline of CASBOOK.PAYBATCH, and returns when all
  // of them are durable. If one of them meets backpressure, all are sent again.
  void pay(uint32_t count);

 private:
  void write_command(uint32_t count, uint64_t now_ms);
  void await_replies();
  void send_command();
  void receive();

  int socket_ = -1;
  const uint64_t account_count_;
  Random random_;
  std::string command_;
  std::vector<char> input_;
  size_t input_bytes_ = 0;  // of a line that is not complete yet
  uint32_t unanswered_ = 0;
  bool has_met_backpressure_ = false;
  bool is_resending_ = false;
};

}  // namespace casbook::bench
