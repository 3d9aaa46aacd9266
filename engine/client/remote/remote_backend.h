// The backend for a book behind gateways: one thread with an event loop.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// Errors: bad_argument, no_permission, io_error, level_unavailable.
Result<std::unique_ptr<Backend>> open_remote_backend(std::string_view url,
                                                     const ClientOptions& options);

}  // namespace casbook::client
