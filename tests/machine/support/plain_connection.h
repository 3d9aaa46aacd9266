// A connection to one gateway, as a Redis library has it: it blocks, and never resends a request.
#pragma once

#include <stop_token>

#include "arena/os_file.h"
#include "client/wire/resp.h"

namespace casbook::machine {

class PlainConnection {
 public:
  explicit PlainConnection(std::string address) : address_(std::move(address)) {}

  // Connects if necessary. A failure or a stop closes the connection, and a refusal does not.
  // Errors: outcome_unknown, with the cause or the gateway's error as its detail.
  Result<client::RespValue> ask(const std::vector<std::string>& words, int64_t timeout_ns,
                                const std::stop_token& stop = {});

 private:
  bool await_event(short event, int64_t until_ns, const std::stop_token& stop) const;
  bool try_connect(int64_t until_ns, const std::stop_token& stop);
  Error break_off(const char* cause);

  const std::string address_;
  arena::OsFile socket_;
};

}  // namespace casbook::machine
