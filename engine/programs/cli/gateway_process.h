// Runs the program casbook-gateway as a child of the command.
#pragma once

#include <string>
#include <vector>

#include "maintenance/host/config.h"
#include "shared/output.h"

namespace casbook::cli {

// Runs the program to its end, and returns what it has printed. Errors: bad_argument, io_error.
Result<std::string> run_gateway_program(std::vector<std::string> words);

// Returns the first problem that would keep the gateway of this configuration file from starting.
Result<void> check_gateway_config(const std::string& path);

// Starts the gateway of the file `path`, which contains `config`, with these options. Returns its
// `pid` and its `log`. Precondition and errors: those of start_in_background().
Result<Json> start_background_gateway(const std::string& path, const daemon::Config& config,
                                      const std::vector<std::string>& keys_and_values);

}  // namespace casbook::cli
