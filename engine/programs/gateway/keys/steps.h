// A command on leases, a script and a transaction are each one Session::change_leases().
#pragma once

#include "gateway/commands/commands.h"

namespace casbook::gateway {

// Runs `work` with Call::step, anew after each conflict, and commits its writes unless it fails.
Result<void> run_step(Call& call, const std::function<Result<void>(Call&)>& work);
// Keeps the request for EXEC.
Result<void> queue_command(Call& call, const Command& command);

}  // namespace casbook::gateway
