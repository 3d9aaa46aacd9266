// One command for a gateway, and how its attempt ends.
#pragma once

#include <functional>

#include "base/atomic.h"
#include "client/wire/address_table.h"
#include "client/wire/resp.h"

namespace casbook::client {

constexpr int64_t kNever = INT64_MAX;

// Each lane has its own connection to a group, and so its own turn under the user's rate.
enum class Lane : uint8_t { payments, reads, leases };

struct GatewayRequest {
  std::vector<std::string> words;  // Without words, it only waits for a connection.
  // In a sharded deployment, one of these says where it goes.
  std::optional<uint32_t> slot{};
  size_t group = 0;
  bool is_change = false;
  bool is_search = false;
  bool is_optional = false;  // See GatewayClient.
  Lane lane = Lane::payments;
  std::chrono::milliseconds search_timeout = std::chrono::minutes(2);
  bool is_stamped = false;
  bool is_tagged = false;  // Its reply may come out of order.
  std::chrono::milliseconds wait{};
};

enum class Verdict : uint8_t {
  answered,  // The result is about the request, and has reached its level.
  repeat,    // The error passes, so another attempt follows.
  failed     // The error is about the way to the book, and another attempt is useless or unsafe.
};

struct GatewayReply {
  Result<RespValue> value;
  Verdict verdict = Verdict::repeat;
  bool is_in_doubt = false;  // Despite its error, the attempt may have taken effect, or may yet.
  int64_t sent_ns = 0;       // by the boot clock
  GatewayPtr gateway{};
};

struct GatewayCall {
  GatewayRequest request;
  std::function<void(GatewayReply&)> done{};
  // Once this is set, the request is not sent, and its wait is cancelled. `done` keeps it alive.
  const base::PrivateAtomic<bool>* has_ended = nullptr;
  int64_t sent_ns = 0;

  bool is_abandoned() const { return has_ended && has_ended->load_acquire(); }  // [request-ended]
};

}  // namespace casbook::client
