// Turns the input structs of <casbook/c_client.h> into requests for the C++ client, which validates
// them. These functions throw bad_argument only for what C++ cannot express.
#pragma once

#include <casbook/c_client.h>
#include <casbook/client.h>

namespace casbook::bindings {

struct TimedRequest {
  client::AnyRequest request;
  client::Timeout timeout;
};

TimedRequest read_client_request(const casbook_client_request* theirs);
client::ClientOptions read_client_options(const casbook_client_options* theirs);

inline std::chrono::milliseconds read_duration(int64_t ms) {
  return ms == CASBOOK_FOREVER ? std::chrono::milliseconds::max() : std::chrono::milliseconds(ms);
}

}  // namespace casbook::bindings
