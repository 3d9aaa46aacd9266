// Lets the leader ask another host for memory before the book grows, over a connection to that
// host's catch-up server (node/PROTOCOL.md, section 22).
//
//   client   a MemoryRequest
//   server   a last frame, which is empty or says what the host lacks. A host that cannot tell yet
//            closes the connection instead.
#pragma once

#include "commit/store.h"
#include "daemon/cluster/catch_up_client.h"

namespace casbook::daemon {

struct MemoryRequest {
  static constexpr uint64_t kMagic = 0x454d4b4f4f4243;  // "CBOOKME"

  uint64_t magic = kMagic;
  uint64_t layout_digest = 0;  // of the book to which the doublings apply
  arena::Doublings doublings{};
  uint64_t copy_bytes = 0;  // If it is not 0, the host only checks that a second file would fit.
};

// Says which hosts must have the memory. A growth keeps payments going, so a minority that lacks it
// has to wait. An operator's resize can wait for them instead.
enum class Reservation { of_majority, of_all };

std::optional<MemoryRequest> decode_memory_request(std::span<const std::byte> frame);

// Carries out a request on this host. Errors: no_memory; backpressure if its book is being
// replaced.
Result<void> reserve_memory(const commit::Store& store, const MemoryRequest& request);
void answer_memory_request(CatchUpChannel& channel, const Result<void>& reserved);

// Errors: no_memory, or wait_timeout if the host gives no answer. Both name the host.
Result<void> ask_for_memory(const transport::ClusterKeys& keys, const CatchUpQuestion& question,
                            const MemoryRequest& request);

}  // namespace casbook::daemon
