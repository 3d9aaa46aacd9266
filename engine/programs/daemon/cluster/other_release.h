// What the daemon says about a peer that has another wire version.
#pragma once

#include <cstdint>
#include <string>

namespace casbook::daemon {

// Returns the cause and the remedy, as a text that follows the peer's name.
std::string explain_other_release(uint64_t version);

// Raises the trouble `stream_refused`. A host that joins uses only TCP, so no other trouble names
// it. Both functions are thread-safe.
void report_refused_stream(const std::string& explanation, int64_t now_ns);
// Clears that trouble a minute after the last refusal.
void expire_refused_stream(int64_t now_ns);

}  // namespace casbook::daemon
