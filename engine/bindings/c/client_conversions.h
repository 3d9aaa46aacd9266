// Converts between the structs of <casbook/c_client.h> and the C++ client.
#pragma once

#include <casbook/c_client.h>
#include <casbook/client.h>

struct casbook_held_lease {  // NOLINT(readability-identifier-naming): a name of C
  casbook::client::HeldLease lease;
};

namespace casbook::bindings {

// Turns the input structs of <casbook/c_client.h> into requests for the C++ client, which validates
// them. These functions throw bad_argument only for what C++ cannot express.
struct TimedRequest {
  client::AnyRequest request;
  client::Timeout timeout;
};

TimedRequest read_client_request(const casbook_client_request* theirs);
client::ClientOptions read_client_options(const casbook_client_options* theirs);

inline std::chrono::milliseconds read_duration(int64_t ms) {
  return ms == CASBOOK_FOREVER ? std::chrono::milliseconds::max() : std::chrono::milliseconds(ms);
}

// Turns the outcomes of the C++ client into casbook_outcome. A failure of the binding itself is
// always unresolved. Nothing here throws, so an outcome that was collected is also delivered.

// Returns an unresolved outcome without details, for the next two functions to fill.
inline casbook_outcome blank_outcome(uint64_t tag) {
  return {.tag = tag, .moved = -1, .posting = -1, .payment = -1};
}

void describe_outcome(client::Resolved<client::AnyAnswer>&& ended, casbook_outcome& into) noexcept;
void describe_current_exception(casbook_outcome& into) noexcept;

}  // namespace casbook::bindings
