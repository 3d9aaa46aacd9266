// The periods and moments that a caller can ask for.
#pragma once

#include <optional>

#include <casbook/types.h>

namespace casbook::service {

struct AskedPeriod {
  std::optional<int64_t> from_ms, to_ms;  // to: the first moment that is left out
};

struct RequestedMoment {
  Position position;
  std::optional<int64_t> before_ms;

  bool is_now() const { return position.value == 0 && !before_ms; }
};

}  // namespace casbook::service
