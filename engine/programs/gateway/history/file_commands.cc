#include "gateway/history/file_commands.h"

#include "api/session_impl.h"
#include "book/file_block.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/commands.h"

namespace casbook::gateway {

namespace {

Result<void> expect_keeper_of_files(const User& user) {
  if (!user.has_over_lease(Right::lease, book::kMessageLease))
    return user.lacks(Right::lease, book::kMessageLease);
  return user.has(Right::pay) ? user.expect_unrestricted_read() : user.lacks(Right::pay);
}

// A mark takes a cell in the table of holds until the daemon moves it to disk.
Result<void> charge_mark(Call& call) {
  constexpr uint64_t kMinuteMs = 60'000;
  const User& user = call.user();
  if (user.quotas.holds == 0) return {};
  MarkCount& marks = call.service.marks[user.name];
  if (const uint64_t now_ms = call.service.loop.now_ms(); now_ms >= marks.until_ms)
    marks = {.until_ms = now_ms + kMinuteMs};
  if (++marks.count <= user.quotas.holds) return {};
  return base::error_of(Code::quota_exceeded, "user " + user.name + " may mark " +
                                                  std::to_string(user.quotas.holds) +
                                                  " files a minute as unrecorded");
}

Result<void> write_blocks(Call& call, book::FileBlockKey first, std::string_view bytes) {
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const auto write = [](Reply& reply, const Result<void>& done) {
    return done ? answered(reply.ok()) : done;
  };
  if (!call.is_forwarded)
    return write(call.reply, SessionAccess::impl_of(call.file->session())
                                 .write_file_blocks(first, bytes, {.timeout = {}}));
  const api::CallPtr sent =
      forward_payments(call, api::FileBlocksCall{first, std::string(bytes)}, 1);
  answer_when_forwarded(call,
                        [write, sent](Reply& reply) { return write(reply, sent->answer<void>()); });
  return {};
}

}  // namespace

Result<void> write_file_blocks(Call& call, const service::WriteFileBlocks& request) {
  const auto& [first, bytes] = request;
  if (bytes.size() > book::kFileBlocksInCallMax * book::kFileBlockBytes)
    return base::bad_argument("blocks: expected at most 512");
  auto allowed = expect_keeper_of_files(call.user());
  if (!allowed && first.series == book::kUnrecordedSeries && first.index != service::kAnyFile)
    allowed = call.user().has(Right::pay) ? charge_mark(call) : call.user().lacks(Right::pay);
  return allowed ? write_blocks(call, first, bytes) : allowed;
}

}  // namespace casbook::gateway
