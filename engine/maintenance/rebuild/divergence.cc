#include "maintenance/rebuild/divergence.h"

#include "api/log_impl.h"
#include "base/error.h"
#include "journal/record_replay.h"
#include "journal/resize_order.h"
#include "journal/segment_records.h"

namespace casbook::daemon {

namespace {

Result<ArenaSource> plan_replay(const journal::Storage& from,
                                const journal::CheckpointHeader& start,
                                const std::string& shm_directory) {
  const auto request = plan_scratch_book(start.shape, shm_directory);
  if (!request) return request.error();
  const Position position{start.position};
  const auto segments = journal::list_segments(from, start.journal_id, position.lsn() + 1);
  if (!segments) return segments.error();
  return ArenaSource{.journal_id = start.journal_id,
                     .request = *request,
                     .checkpoint = position.value == 0 ? "" : journal::checkpoint_name(position),
                     .header = start,
                     .has_segments = !segments->empty()};
}

}  // namespace

Result<void> read_records_after(
    const journal::Storage& from, uint64_t journal_id, uint64_t lsn,
    const std::function<Result<void>(std::span<const uint64_t>)>& take) {
  auto segments = journal::list_segments(from, journal_id, lsn + 1);
  if (!segments) return segments.error();
  journal::EntryReader reader(from, std::move(*segments));
  Result<void> taken;
  // Bounded by the entries.
  while (taken) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    const journal::EntryHeader& header = (*entry)->header;
    if (header.count == 0 || header.first_lsn + header.count <= lsn + 1) continue;
    if (journal::decode_resize_order((*entry)->body)) break;
    const bool is_whole = journal::for_each_record(**entry, [&](std::span<const uint64_t> words) {
      if (taken && Position{words[2]}.lsn() > lsn) taken = take(words);
    });
    if (!is_whole)
      return base::error_of(Code::damaged, "journal entry " + std::to_string(header.index) +
                                               " contains malformed records");
  }
  return taken;
}

Result<std::optional<DivergentRecord>> find_divergent_record(const journal::Storage& from,
                                                             const std::string& shm_directory) {
  const auto starts = list_starts(from);
  if (!starts) return starts.error();
  Error failure{.code = Code::book_missing};
  // A start is unusable if its checkpoint is damaged, or if a resize or a gap follows it.
  for (auto start = starts->rbegin(); start != starts->rend(); ++start) {
    const auto source = plan_replay(from, *start, shm_directory);
    if (!source) {
      failure = source.error();
      continue;
    }
    const auto replayed =
        arena::create_unnamed(source->request, [&](arena::Mapping& mapping) -> Result<void> {
          const auto loaded = load_arena(from, *source, mapping);
          return loaded ? Result<void>() : loaded.error();
        });
    if (replayed) return std::optional<DivergentRecord>();
    failure = replayed.error();
    if (journal::is_divergence(failure)) return std::optional(DivergentRecord{failure, *source});
  }
  return failure;
}

Result<void> expect_no_divergent_record(const journal::Storage& from,
                                        const std::string& shm_directory) {
  const auto divergent = find_divergent_record(from, shm_directory);
  if (divergent && *divergent) return (*divergent)->refusal;
  return {};
}

Result<void> read_lost_records(
    const journal::Storage& from, const DivergentRecord& divergent,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink) {
  const auto source = plan_sound_part(divergent);
  if (!source) return source.error();
  return arena::create_unnamed(source->request, [&](arena::Mapping& mapping) -> Result<void> {
    if (const auto loaded = load_arena(from, *source, mapping); !loaded) return loaded.error();
    const commit::Store store(mapping);
    const book::Tables tables(store);
    const book::Accounts accounts(store, tables);
    const FindAccount find_account = [&](Account account) { return accounts.info(account); };
    const auto record = std::make_unique<log::Record>();
    const auto take = [&](std::span<const uint64_t> words) -> Result<void> {
      // Lost records may open accounts, which later ones name.
      if (auto applied = journal::apply_record(store, words); !applied) return applied;
      log::unpack(words, *record);
      sink(api::translate(store, tables, *record), find_account);
      return {};
    };
    return read_records_after(from, source->journal_id, source->to_lsn, take);
  });
}

Result<ArenaSource> plan_sound_part(const DivergentRecord& divergent) {
  ArenaSource source = divergent.source;
  source.to_lsn = Position{divergent.refusal.position}.lsn() - 1;
  if (source.to_lsn == 0 || source.to_lsn < Position{source.header.position}.lsn())
    return base::error_of(
        Code::damaged,
        "this journal does not reach back to before the divergent record. Use the "
        "journal of another host, or a backup");
  return source;
}

}  // namespace casbook::daemon
