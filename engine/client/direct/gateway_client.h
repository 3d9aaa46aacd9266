// Sends requests to a book's gateways on the calling thread, and repeats them.
//
//  1. Once a change may have taken effect, only the book's judgement of it is definite. Any other
//     end is outcome_unknown.
//  2. If a change of a pipeline is sent again, so are the later ones that were refused, because
//     their refusal may have been its consequence.
//  3. An optional request ends with group_unavailable, which is no failure(), if its group is down.
#pragma once

#include "client/wire/gateway_router.h"

namespace casbook::client {

inline bool is_change_of_leader(Code code) {
  return code == Code::not_leader || code == Code::undone || code == Code::outcome_unknown;
}

class GatewayClient {
 public:
  // Is asked before each attempt of a request that is not always safe to repeat.
  using RepeatRule = std::function<Result<void>(bool is_in_doubt)>;

  // It gives up when no request has got a definite reply for the time `timeout`. If `is_paying`,
  // that is outcome_unknown as soon as any gateway has been reached. So it is if a gateway could
  // not reach `read_level`, whose absence means the best level. Otherwise it is io_error.
  GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying,
                std::optional<uint64_t> book = {}, std::optional<Level> read_level = Level::memory);

  GatewayRouter& router() { return router_; }
  Result<void> open();
  // Returns the flat answers.
  std::vector<Result<std::string>> send_all(std::span<const GatewayRequest> requests,
                                            const RepeatRule& may_send = {});
  Result<std::string> send(const GatewayRequest& one, const RepeatRule& may_send = {}) {
    return std::move(send_all({&one, 1}, may_send)[0]);
  }
  // Returns the first failure that was not a gateway's reply to the request itself.
  const Result<void>& failure() const { return failure_; }

 private:
  // Calls `round`, which removes the indexes that have ended. Returns those that are left.
  std::vector<size_t> repeat(size_t count, const std::function<void(std::vector<size_t>&)>& round);
  Error fail(Error error, bool is_in_doubt);
  Error give_up(const Error& problem, bool is_in_doubt);

  const std::chrono::milliseconds timeout_;
  const bool is_paying_;
  GatewayRouter router_;
  Result<void> failure_;
};

}  // namespace casbook::client
