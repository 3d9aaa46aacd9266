// A submitted transfer that a backend keeps as flat bytes, because most end with a receipt and
// never need a Request.
#pragma once

#include "client/calls/request.h"
#include "service/requests/flat.h"
#include "service/requests/table.h"

namespace casbook::client {

// Precondition: `bytes` begin with a transfer that this process has written.
inline Transfer read_kept_transfer(std::string_view bytes) {
  Transfer transfer;
  const bool is_sound = service::flat::Reader(bytes).read(transfer);
  CASBOOK_ASSERT(is_sound);
  return transfer;
}

}  // namespace casbook::client
