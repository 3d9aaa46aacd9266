// A copy of a transfer in plain bytes, which needs no allocation. Only this process can read it.
#pragma once

#include <casbook/client_requests.h>

namespace casbook::client {

size_t flat_size(const Transfer& transfer);
// Precondition: `into` has room for flat_size() bytes.
void write_flat(const Transfer& transfer, char* into);
Transfer read_flat(const char* from);

}  // namespace casbook::client
