#include "spill/run_rebuild.h"

#include <algorithm>
#include <set>

#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "history/index/index.h"
#include "journal/directory_storage.h"
#include "spill/record_entries.h"
#include "spill/run_builder.h"

namespace casbook::spill {

namespace {

constexpr size_t kEntriesInPiece = 4'000'000;
constexpr uint64_t kRebuiltBetweenChecks = 4096;

bool places_hold(const PaymentInfo& payment) {
  return payment.executed && payment.kind == PaymentKind::hold;
}

// Returns the sorted keys of the holds that end within `records`, but were placed before them.
Result<std::vector<history::IndexKey>> list_earlier_holds(history::Timeline& timeline,
                                                          history::Range records,
                                                          const std::function<bool()>& must_stop) {
  std::set<std::pair<std::string, uint32_t>> open;
  std::vector<history::IndexKey> keys;
  const auto read = timeline.read(records, [&](const log::Record& record) {
    for (const PaymentInfo& step : book::read_payments(timeline.core().tables, record)) {
      if (!step.executed || !book::concerns_hold(step)) continue;
      const PaymentId id = book::hold_id_of(step);
      const std::pair hold(id.value.text(), step.hold.account.index);
      if (places_hold(step))
        open.insert(hold);
      else if (book::hold_state_after(step) != HoldState::open && open.erase(hold) == 0)
        keys.push_back(history::key_of_payment(id));
    }
    return record.position.lsn() % kRebuiltBetweenChecks != 0 || !must_stop();
  });
  if (!read) return read.error();
  if (must_stop()) return Code::wait_cancelled;
  std::ranges::sort(keys);
  return keys;
}

// The record that ends a hold has only a part of its entry. The rest is in the one that placed it.
Result<void> take_earlier_holds(history::Timeline& timeline, history::Range records,
                                RecordEntries& entries, const std::function<bool()>& must_stop) {
  const auto keys = list_earlier_holds(timeline, records, must_stop);
  if (!keys) return keys.error();
  history::Selection placements;
  auto read = history::Index(timeline).read_any(*keys, [&](const log::Record& record) {
    const uint64_t lsn = record.position.lsn();
    if (lsn >= records.first) return false;
    if (std::ranges::any_of(book::read_payments(timeline.core().tables, record), places_hold))
      placements.add({lsn, lsn});
    return true;
  });
  if (!read) return read;
  Result<void> taken;
  read = timeline.read_unmoved(placements, [&](log::Record& record, const auto& layout) {
    taken = entries.take(record, layout);
    return static_cast<bool>(taken);
  });
  return read ? taken : read;
}

}  // namespace

Result<void> rebuild_runs(history::Timeline& timeline, book::SpillRange gap,
                          const std::function<bool()>& must_stop) {
  const history::Range records{Position{gap.after}.lsn() + 1, Position{gap.until}.lsn()};
  if (!timeline.has(records) || timeline.end().lsn() < records.last)
    return base::error_of(Code::past_missing, "the archive lacks records from LSN " +
                                                  std::to_string(records.first) + " to " +
                                                  std::to_string(records.last));
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(timeline.directory()));
  if (!storage) return storage.error();
  const api::Core& core = timeline.core();
  RunBuilder builder(core.store, {});
  RecordEntries entries(core, RecordEntries::Scope::all);
  Result<void> done = take_earlier_holds(timeline, records, entries, must_stop);
  if (!done) return done;
  uint64_t written = gap.after;
  const auto take = [&](log::Record& record, const arena::FixedHeader& layout) {
    const uint64_t position = record.position.value;
    done = entries.take(record, layout);
    for (const book::SpillWords& words : entries.entries())
      builder.add(book::SpillEntry(words.data()));
    if (done && builder.size() >= kEntriesInPiece && position < gap.until)
      done = builder.write(**storage, "rebuild", {std::exchange(written, position), position}, -1);
    if (done && position % kRebuiltBetweenChecks == 0 && must_stop()) done = Code::wait_cancelled;
    return static_cast<bool>(done);
  };
  if (auto read = timeline.read_unmoved(history::Selection(records), take); !read) return read;
  if (!done) return done;
  return builder.write(**storage, "rebuild", {written, gap.until}, -1);
}

}  // namespace casbook::spill
