// The reason why a peer is not accepted. Reasons up to `key` come from an unauthenticated header,
// so they are used only for diagnostics.
#pragma once

#include <cstdint>
#include <string>

namespace casbook::transport {

struct Refusal {
  // Later values are more informative.
  enum class Reason {
    none,
    version,  // `number` is its wire version
    group,
    key,      // `number` is its key ID
    deaf,     // it sends HELLO but does not answer ours
    address,  // it was never seen before, and claims the unexpected address in `text`
    shape,    // its settings differ; `text` has them, and `number` their digest
    disk,
  };
  Reason reason = Reason::none;
  int64_t seen_ns = 0;
  uint64_t number = 0;
  std::string text{};

  // A less informative reason replaces the current one only after a second.
  void note(Refusal next) {
    if (next.reason >= reason || next.seen_ns - seen_ns > 1'000'000'000) *this = std::move(next);
  }
};

}  // namespace casbook::transport
