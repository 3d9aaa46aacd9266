#include "spill/run_rebuild.h"

#include "base/error.h"
#include "journal/directory_storage.h"
#include "spill/record_entries.h"
#include "spill/run_builder.h"

namespace casbook::spill {

namespace {

constexpr size_t kEntriesInPiece = 4'000'000;
constexpr uint64_t kRebuiltBetweenLooks = 4096;

}  // namespace

Result<void> rebuild_runs(past::Timeline& timeline, book::SpillRange gap,
                          const std::function<bool()>& must_stop) {
  const past::Range records{Position{gap.after}.lsn() + 1, Position{gap.until}.lsn()};
  if (!timeline.has(records) || timeline.end().lsn() < records.last)
    return base::error_of(Code::past_missing, "the archive lacks records from LSN " +
                                                  std::to_string(records.first) + " to " +
                                                  std::to_string(records.last));
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(timeline.directory()));
  if (!storage) return storage.error();
  const api::Core& core = timeline.core();
  RunBuilder builder(core.store, {});
  RecordEntries entries(core, RecordEntries::Scope::all);
  Result<void> done;
  uint64_t written = gap.after;
  const auto take = [&](log::Record& record, const arena::FixedHeader& layout) {
    const uint64_t position = record.position.value;
    done = entries.take(record, layout);
    for (const book::SpillWords& words : entries.entries())
      builder.add(book::SpillEntry(words.data()));
    if (done && builder.size() >= kEntriesInPiece && position < gap.until)
      done = builder.write(**storage, "rebuild", {std::exchange(written, position), position}, -1);
    if (done && position % kRebuiltBetweenLooks == 0 && must_stop()) done = Code::wait_cancelled;
    return static_cast<bool>(done);
  };
  if (auto read = timeline.read_unmoved(past::Selection(records), take); !read) return read;
  if (!done) return done;
  return builder.write(**storage, "rebuild", {written, gap.until}, -1);
}

}  // namespace casbook::spill
