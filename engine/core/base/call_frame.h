// The envelope of a forwarded call. The same frames pass from a caller to its host's daemon, and
// from there to the leader. Only api/forward reads their bodies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <type_traits>
#include <vector>

#include "base/assert.h"

namespace casbook::base {

using Bytes = std::vector<std::byte>;

constexpr uint32_t kCallBodyBytesMax = 256 << 10;
// The cost of a call is its size in these units. It counts until the call is answered.
constexpr uint32_t kCallCostUnitBytes = 64;
// A caller may begin a call while the cost of its unanswered calls is below this.
constexpr uint32_t kCallerCostMax = (256 << 10) / kCallCostUnitBytes;

enum class CallKind : uint8_t {
  call = 1,    // an empty one only asks for the leader's position
  cancel = 2,  // ends the call's wait for a lease. The call is still answered
  answer = 3,
  queue_full = 4,  // takes the place of the answer: the call has not left its host
};

// The flags of a call, which its answer repeats if they still matter.
constexpr uint8_t kCallNeedsConfirmation =
    1;                                     // a majority must confirm the leader after it has run
constexpr uint8_t kCallMayHaveRun = 2;     // an earlier attempt got no answer
constexpr uint8_t kCallIsConditional = 4;  // even a first attempt yields to later changes
constexpr uint8_t kCallIsStamped = 8;      // its position is its stamp
constexpr uint8_t kCallEndsAttempts = 16;  // the leader makes its declines final (api/declines.h)
// If the book holds such a transfer up, those that follow it are refused as stale.
constexpr uint8_t kCallKeepsOrder = 32;
constexpr uint8_t kCallFollows = 64;  // Its caller has an earlier one of those under way.

// In a cancellation, these stand for all callers of a link and for all calls of a caller.
constexpr uint32_t kAllCallers = 0;
constexpr uint64_t kAllCalls = 0;

// Little-endian, and part of the wire between hosts.
struct CallHead {
  uint64_t number = 0;  // chosen by the caller
  // A call has a position before its first attempt, and an answer has the end of the leader's log.
  uint64_t position = 0;
  uint32_t caller = 0;  // set by the caller's daemon, as is the cost
  uint32_t body_bytes = 0;
  // Of a call, the time since its first attempt. Of an answer, the time that it waited for a lease.
  uint32_t elapsed_ms = 0;
  uint16_t cost = 0;
  CallKind kind = CallKind::call;
  uint8_t flags = 0;
};
static_assert(sizeof(CallHead) == 32 && std::has_unique_object_representations_v<CallHead>);

constexpr uint16_t cost_of_call(size_t body_bytes) {
  return static_cast<uint16_t>(1 + body_bytes / kCallCostUnitBytes);
}

// Frames of one link between a host and the leader of `term`: calls to run, or their answers.
struct CallBatch {
  uint64_t term = 0;
  uint64_t link = 0;
  Bytes frames{};
  bool has_lost_lead = false;  // of answers: the calls after them were not run
};

inline void append_call_frame(Bytes& frames, CallHead head, std::span<const std::byte> body = {}) {
  CASBOOK_ASSERT(body.size() <= kCallBodyBytesMax);
  head.body_bytes = static_cast<uint32_t>(body.size());
  const auto head_bytes = std::as_bytes(std::span(&head, 1));
  frames.insert(frames.end(), head_bytes.begin(), head_bytes.end());
  frames.insert(frames.end(), body.begin(), body.end());
}

// Removes the complete frames from the front of `frames`, and calls visit(head, body) for each.
// Returns false if it meets one that is too long to be a frame.
template <class Visit>
[[nodiscard]] bool take_call_frames(Bytes& frames, Visit visit) {
  std::span<const std::byte> rest = frames;
  CallHead head;
  while (rest.size() >= sizeof head) {
    std::memcpy(static_cast<void*>(&head), rest.data(), sizeof head);
    if (head.body_bytes > kCallBodyBytesMax) return false;
    if (rest.size() - sizeof head < head.body_bytes) break;
    visit(head, rest.subspan(sizeof head, head.body_bytes));
    rest = rest.subspan(sizeof head + head.body_bytes);
  }
  frames.erase(frames.begin(), frames.end() - std::ssize(rest));
  return true;
}

}  // namespace casbook::base
