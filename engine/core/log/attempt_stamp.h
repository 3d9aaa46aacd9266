// The stamp of an attempt, which book/pay/attempt_floors.h compares with the floor of its ID.
#pragma once

#include <optional>

#include <casbook/types.h>

namespace casbook::log {

struct AttemptStamp {
  Position position{};             // It was read before the attempt was sent. 0 means no stamp.
  std::optional<uint32_t> slot{};  // In a sharded deployment, the payer's slot if it is known.

  bool is_set() const { return position != Position{}; }
};

}  // namespace casbook::log
