// The backend for a book behind gateways. Each stage sends its batches as pipelines, on its own
// connections.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// Errors: bad_argument, no_permission, io_error, level_unavailable.
Result<std::unique_ptr<Backend>> open_remote_backend(std::string_view url,
                                                     const ClientOptions& options);

}  // namespace casbook::client
