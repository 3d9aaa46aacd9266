// Runs the client's requests for the program `casbook`, on the calling thread, because that program
// forks. Bulk scans and payment files send their own commands through the same connections.
//
//  1. Once a change may have taken effect, only the book's judgement of it is definite. Any other
//     end is outcome_unknown.
//  2. If a command of a pipeline is sent again, so are the later ones that were refused, because
//     their refusal may have been its consequence.
//  3. An optional command ends with group_unavailable, which is no failure(), if its group is down.
#pragma once

#include "client/remote/remote_attempts.h"
#include "client/remote/remote_requests.h"
#include "client/service/reply_reader.h"

namespace casbook::client {

struct TextRequest {
  std::vector<std::string> words;
  std::optional<uint32_t> slot{};
  size_t group = 0;
  bool is_change = false;
  bool is_search = false;
  bool is_optional = false;
  std::chrono::milliseconds search_timeout = std::chrono::minutes(2);
};

class GatewayClient {
 public:
  // It gives up when no request has got a definite reply for the time `timeout`. If `is_paying`,
  // that is outcome_unknown as soon as any gateway has been reached. So it is if a gateway could
  // not reach `read_level`, whose absence means the best level. Otherwise it is io_error.
  GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying,
                std::optional<uint64_t> book = {}, std::optional<Level> read_level = Level::memory);

  GatewayRouter& router() { return attempts_.router(); }
  Result<void> open();
  // Returns the replies. Precondition: each request has its CommandExtras.
  std::vector<Result<RespValue>> run(Requests requests);
  Result<RespValue> run(const RequestPtr& request) { return std::move(run({&request, 1})[0]); }
  std::vector<Result<std::string>> send_all(std::span<const GatewayRequest> commands);
  Result<std::string> send(const GatewayRequest& one) { return std::move(send_all({&one, 1})[0]); }
  std::vector<Result<RespValue>> call_all(std::span<const TextRequest> commands);
  Result<RespValue> call(const TextRequest& one) { return std::move(call_all({&one, 1})[0]); }
  // Returns the first failure that was not a gateway's reply to the request itself.
  const Result<void>& failure() const { return failure_; }

 private:
  // Calls `round`, which removes the indexes that have ended. Returns those that are left.
  std::vector<size_t> repeat(size_t count, const std::function<void(std::vector<size_t>&)>& round);
  Error fail(Error error, bool is_in_doubt);
  Error give_up(const Error& problem, bool is_in_doubt);

  const std::chrono::milliseconds timeout_;
  const bool is_paying_;
  RemoteAttempts attempts_;
  Result<void> failure_;
};

}  // namespace casbook::client
