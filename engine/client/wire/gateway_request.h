// One request for a gateway, or a run of them, and how its attempt ends.
#pragma once

#include <functional>

#include "base/atomic.h"
#include "client/wire/address_table.h"
#include "service/requests/link_requests.h"

namespace casbook::client {

constexpr int64_t kNever = INT64_MAX;

// Each lane has its own connection to a group, and so its own turn under the user's rate.
enum class Lane : uint8_t { payments, reads, leases };

struct GatewayRequest {
  // The family and its variant (service/requests/batch.h). Without bytes, it only waits for a
  // connection.
  std::string bytes;
  // In a sharded deployment, one of these says where it goes.
  std::optional<uint32_t> slot{};
  size_t group = 0;
  bool is_change = false;
  bool is_search = false;
  bool is_optional = false;  // See GatewayClient.
  Lane lane = Lane::payments;
  std::optional<service::AskedLevel> level{};  // if it differs from that of the lane
  std::chrono::milliseconds search_timeout = std::chrono::minutes(2);
  bool is_stamped = false;
  std::optional<Position> unchanged_since{};
  bool is_detached = false;  // Its answer may come out of order.
  bool waits = false;        // for a lease or a payment. Precondition: it is detached.
  // Where each request of a run ends in `bytes`. All have the options above, and none is detached.
  // Once the run is sent, only their number matters.
  std::vector<uint32_t> ends{};

  size_t count() const { return std::max<size_t>(ends.size(), 1); }
};

enum class Verdict : uint8_t {
  answered,  // The result is about the request, and has reached its level.
  repeat,    // The error passes, so another attempt follows.
  failed     // The error is about the way to the book, and another attempt is useless or unsafe.
};

struct GatewayReply {
  Result<std::string> value;  // the flat answer
  Verdict verdict = Verdict::repeat;
  bool is_in_doubt = false;  // Despite its error, the attempt may have taken effect, or may yet.
  int64_t sent_ns = 0;       // by the boot clock
  GatewayPtr gateway{};      // It is only set for an error or a single request.
};

struct GatewayCall {
  GatewayRequest request;
  std::function<void(GatewayReply&)> done{};  // is called for each request of a run, in order
  // Once this is true, the request is not sent, and its wait is cancelled.
  std::function<bool(bool is_sent)> has_ended{};
  int64_t sent_ns = 0;

  bool is_abandoned() const { return has_ended && has_ended(sent_ns != 0); }
};

inline Error malformed_reply() {
  return base::error_of(Code::io_error, "the gateway's reply is malformed");
}

// Errors: that of the reply; malformed_reply().
template <class Answer>
Result<Answer> read_answer(const Result<std::string>& reply) {
  if (!reply) return reply.error();
  Answer answer{};
  if (!service::flat::Reader(*reply).read_last(answer)) return malformed_reply();
  return answer;
}

}  // namespace casbook::client
