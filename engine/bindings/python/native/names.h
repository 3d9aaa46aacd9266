// Enumerations cross into Python by name. These have no function for that in the public headers.
#pragma once

#include <casbook/client.h>

namespace casbook::python {

constexpr const char* side_name(Side side) { return side == Side::debit ? "debit" : "credit"; }

constexpr const char* frozen_name(Frozen frozen) {
  switch (frozen) {
    case Frozen::no:
      return "no";
    case Frozen::debits:
      return "debits";
    case Frozen::credits:
      return "credits";
    case Frozen::both:
      return "both";
  }
  return "unknown";
}

constexpr const char* level_member_name(Level level) {
  switch (level) {
    case Level::memory:
      return "MEMORY";
    case Level::quorum:
      return "QUORUM";
    case Level::durable:
      return "DURABLE";
  }
  return "unknown";
}

}  // namespace casbook::python
