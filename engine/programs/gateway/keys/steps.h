// Runs each lease command, script or transaction as one Session::change_leases().
#pragma once

#include "gateway/commands/commands.h"

namespace casbook::gateway {

// Runs `work` with Call::step, again after each conflict, and commits its writes unless it fails.
Result<void> run_step(Call& call, const std::function<Result<void>(Call&)>& work);
// Keeps the request for EXEC.
Result<void> queue_command(Call& call, const Command& command);

}  // namespace casbook::gateway
