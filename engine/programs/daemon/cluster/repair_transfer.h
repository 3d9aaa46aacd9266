// Passes what replaces damaged data between two hosts, over a connection to the catch-up server.
//
//   client   a RepairRequest
//   server   the entry as in a copy, the messages of history/archive_repair.h, or its stored ranges
//   server   a last frame, which is empty or says why the server could not give everything
#pragma once

#include "daemon/cluster/catch_up_client.h"
#include "history/archive_repair.h"
#include "history/holdings.h"

namespace casbook::daemon {

struct RepairRequest {
  enum class Kind : uint64_t {
    entry = 0x4e454b4f4f4243,          // "CBOOKEN"
    records = 0x45524b4f4f4243,        // "CBOOKRE"
    stored_ranges = 0x4f484b4f4f4243,  // "CBOOKHO"
  };
  Kind kind = Kind::entry;
  uint64_t shape = 0;  // as in a CatchUpRequest
  uint64_t index = 0;  // of the entry
  history::ArchiveBounds records{};
};

std::optional<RepairRequest> decode_repair_request(std::span<const std::byte> frame);

// What a running node knows about its history beyond what the listing of its files shows.
struct OwnHistory {
  Position committed{};  // and synced on this disk
  history::RangeSet damaged{};
  std::function<void(uint64_t lsn)> suspect{};  // receives a record that could not be read
};

struct RepairSource {
  const journal::Storage& storage;
  uint64_t last_index = 0;  // of the log in memory, or 0 if the node is closed
  OwnHistory history{};
};

// Passes the messages that answer a request to `sink`.
Result<void> answer_repair(const RepairSource& source, const RepairRequest& request,
                           const history::MessageSink& sink);
// The server's part after the request. `pace` is told the bytes of each frame before it is sent.
Result<void> give_repair(CatchUpChannel& channel, const RepairSource& source,
                         const RepairRequest& request, const std::function<void(uint64_t)>& pace);
// Passes on each message. Errors: those of the channel and of the sink; past_missing.
Result<void> fetch_repair(const transport::ClusterKeys& keys, const CatchUpQuestion& question,
                          RepairRequest request, const history::MessageSink& sink);

}  // namespace casbook::daemon
