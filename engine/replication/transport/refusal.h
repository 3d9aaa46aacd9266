// Why a peer is not accepted, as far as its datagrams say. Reasons up to `key` come from a header
// that any sender can forge: they explain a silence, and decide nothing.
#pragma once

#include <cstdint>
#include <string>

namespace casbook::transport {

struct Refusal {
  // A later one says more.
  enum class Reason {
    none,
    version,  // of the wire: `number`
    group,
    key,      // its id: `number`
    deaf,     // it greets, and answers no greeting
    address,  // it was never met, and introduces itself at `text`
    shape,    // its digest: `number`; its settings: `text`
    disk,
  };
  Reason reason = Reason::none;
  int64_t seen_ns = 0;
  uint64_t number = 0;
  std::string text{};

  // Keeps a reason that says more for a second.
  void note(Refusal next) {
    if (next.reason >= reason || next.seen_ns - seen_ns > 1'000'000'000) *this = std::move(next);
  }
};

}  // namespace casbook::transport
