// The backend for a book in the shared memory of this host.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// Errors: level_unavailable; those of Book::attach().
Result<std::unique_ptr<Backend>> open_local_backend(std::string_view name,
                                                    const ClientOptions& options);

}  // namespace casbook::client
