// CASBOOK.FILEREAD, .FILEWRITE and .FILETAGS: how the command keeps the record of files.
#include "api/session_impl.h"
#include "book/file_block.h"
#include "book/pay/file_blocks.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/query.h"
#include "service/history/known_ids.h"

namespace casbook::gateway {

namespace {

Result<book::FileBlockKey> parse_block_key(const Call& call) {
  const auto series = parse_integer<uint64_t>(call.words[1]);
  if (!series) return bad_word("series", "a whole number", call.words[1]);
  const auto index = parse_integer<uint64_t>(call.words[2]);
  if (!index) return bad_word("index", "a whole number", call.words[2]);
  return book::FileBlockKey{*series, *index};
}

Result<void> run_file_read(Call& call) {
  Query query{call};
  const auto first = parse_block_key(call);
  if (!first) return first.error();
  if (auto parsed =
          parse_within("count", call.words[3], 1, book::kFileBlocksInCallMax, query.count);
      !parsed)
    return parsed;
  const auto allowed = call.user().expect_unrestricted_read();
  if (auto begun = begin_reading_here(query, 4, level_options_and(), allowed); !begun) return begun;
  const auto blocks =
      call.offload(call.service.journal_jobs, std::to_string(call.service.file_number),
                   [core = call.file->share_core(), key = *first, count = query.count] {
                     return book::read_file_blocks(core->store, core->tables, key, count);
                   });
  if (!blocks) return blocks.error();
  call.reply.array(blocks->size());
  for (const book::FileBlock& block : *blocks)
    call.reply.array(2).position(block.position).text(block.bytes);
  return {};
}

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

// Replies with 0.
Result<void> write_blocks(Call& call, book::FileBlockKey first, std::string_view bytes) {
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const auto write = [](Reply& reply, const Result<void>& done) {
    return done ? answered(reply.integer(0)) : done;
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

Result<void> run_file_write(Call& call) {
  Query query{call};
  const auto first = parse_block_key(call);
  if (!first) return first.error();
  if (auto parsed = parse_options(call.words.subspan(4), level_options_and(), query); !parsed)
    return parsed;
  if (call.words[3].size() > book::kFileBlocksInCallMax * book::kFileBlockBytes)
    return base::bad_argument("blocks: expected at most 512");
  auto allowed = expect_keeper_of_files(call.user());
  if (!allowed && first->series == book::kUnrecordedSeries && first->index != service::kAnyFile)
    allowed = call.user().has(Right::pay) ? charge_mark(call) : call.user().lacks(Right::pay);
  return allowed ? write_blocks(call, *first, call.words[3]) : allowed;
}

Result<void> run_file_tags(Call& call) {
  Query query{call};
  const auto allowed = call.user().expect_unrestricted_read();
  if (auto begun = begin_reading_here(query, 1, level_options_and(), allowed); !begun) return begun;
  const auto tags = call.offload(
      call.service.search_jobs, std::to_string(call.service.file_number),
      [core = call.file->share_core()] { return service::LocalKnownIds(core).list_files(); });
  if (!tags) return tags.error();
  call.reply.array(tags->size());
  for (const auto& [tag, lsn] : *tags)
    call.reply.array(2).text(std::to_string(tag)).text(std::to_string(lsn));
  return {};
}

constexpr Command kFileCommands[] = {
    {"casbook.fileread", -4, run_file_read},
    {"casbook.filewrite", -4, run_file_write, kWrites},
    {"casbook.filetags", -1, run_file_tags},
};

}  // namespace

Commands file_commands() { return kFileCommands; }

}  // namespace casbook::gateway
