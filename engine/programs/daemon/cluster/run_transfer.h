// Passes ID runs between two hosts, over a connection to the catch-up server.
//
//   client   kRunsRequest
//   server   the ranges of its runs
//   client   one byte for each of them: 1 if it wants that run
//   server   the pages of those runs, and then a last frame
#pragma once

#include "daemon/cluster/catch_up_client.h"
#include "spill/run_directory.h"

namespace casbook::daemon {

bool is_runs_request(std::span<const std::byte> frame);
// The server's part after the request. `pace` is told the bytes of each frame before it is sent.
Result<void> give_runs(CatchUpChannel& channel, const std::string& journal_directory,
                       const std::function<void(uint64_t)>& pace);

// Fetches the wanted runs into `directory`, and returns all that the server has offered.
// Errors: those of the channel and of the disk; damaged; backpressure if the server is busy.
Result<std::vector<book::SpillRange>> fetch_runs(
    const transport::ClusterKeys& keys, const CatchUpQuestion& question,
    const std::string& directory, const std::function<bool(book::SpillRange)>& is_wanted);

}  // namespace casbook::daemon
