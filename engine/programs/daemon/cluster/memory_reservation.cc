#include "daemon/cluster/memory_reservation.h"

#include <algorithm>
#include <filesystem>

#include "base/assert.h"
#include "base/error.h"
#include "journal/shape.h"
#include "log/growth.h"

namespace casbook::daemon {

static_assert(sizeof(MemoryRequest) == 32 &&
              std::has_unique_object_representations_v<MemoryRequest>);

std::optional<MemoryRequest> decode_memory_request(std::span<const std::byte> frame) {
  MemoryRequest request;
  if (frame.size() != sizeof request) return std::nullopt;
  std::ranges::copy(frame, std::as_writable_bytes(std::span(&request, 1)).begin());
  return request.magic == MemoryRequest::kMagic ? std::optional(request) : std::nullopt;
}

Result<void> reserve_memory(const commit::Store& store, const MemoryRequest& request) {
  const arena::Mapping& book = store.mapping();
  if (request.copy_bytes != 0)
    return arena::expect_memory(std::filesystem::path(book.path()).parent_path(),
                                request.copy_bytes, arena::MemoryLimit::high);
  if (journal::digest_cell_layout(book.header()) != request.layout_digest)
    return Code::backpressure;
  return log::allocate_tables(store, request.doublings, arena::MemoryLimit::high);
}

void answer_memory_request(CatchUpChannel& channel, const Result<void>& reserved) {
  if (!reserved && reserved.error().code != Code::no_memory) return;
  const std::string lack = reserved ? "" : reserved.error().detail;
  CASBOOK_ASSERT(reserved || !lack.empty());
  (void)!channel.send(std::as_bytes(std::span(lack)), true);  // The leader reports a failure.
}

Result<void> ask_for_memory(const transport::ClusterKeys& keys, const CatchUpQuestion& question,
                            const MemoryRequest& request) {
  auto channel = CatchUpChannel::connect(question.address, keys, question.name, question.channel);
  auto answered = channel ? channel->send(std::as_bytes(std::span(&request, 1))) : channel.error();
  std::vector<std::byte> lack;
  bool is_last = false;
  if (answered) answered = channel->receive(lack, is_last);
  const std::string node = "node " + std::to_string(question.name.server);
  if (!answered)
    return base::error_of(Code::wait_timeout, node + " has not confirmed that it has the memory: " +
                                                  answered.error().message());
  if (lack.empty()) return {};
  return base::error_of(Code::no_memory,
                        node + " lacks memory: " +
                            std::string(reinterpret_cast<const char*>(lack.data()), lack.size()));
}

}  // namespace casbook::daemon
