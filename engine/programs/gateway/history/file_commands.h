// How the program `casbook` adds to the record of payment files.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

Result<void> write_file_blocks(Call& call, const service::WriteFileBlocks& request);

}  // namespace casbook::gateway
