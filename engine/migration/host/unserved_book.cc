#include "migration/host/unserved_book.h"

#include "api/plan.h"
#include "base/error.h"
#include "commit/executor.h"
#include "history/timeline.h"
#include "maintenance/rebuild/next_file.h"
#include "migration/book/cell_conversion.h"
#include "migration/book/id_recall.h"
#include "migration/book/twin_accounts.h"

namespace casbook::migration {

namespace {

// The table gets room for the IDs that had expired too.
daemon::NewLimits plan_limits(const arena::Geometry& geometry,
                              std::span<const book::SpillWords> ids) {
  return {.payments = std::max<uint64_t>(geometry.payments, ids.size())};
}

// A payment takes more room as a copy than it did before, so the floor may rise meanwhile.
void copy_ring(const commit::Store& from, const commit::Store& to) {
  const uint64_t end = log::log_end(from);
  const uint64_t first = end - std::min(end - log::log_floor(from),
                                        api::find_planned_records(to.mapping().geometry()));
  base::AtomicU64& floor = to.control().retention.lo;
  floor.initialise(first);
  log::LogWriter writer(to, 0);
  const auto record = std::make_unique<log::Record>();
  for (uint64_t lsn = first; lsn < end; ++lsn) {
    const bool is_read = log::fetch(from, lsn, *record) == log::Fetch::got;
    if (is_read) history::move_changes(*record, from.mapping().header(), to.mapping().header());
    if (!is_read || !writer.put_earlier_record(*record)) floor.initialise(lsn + 1);
  }
}

}  // namespace

Result<void> convert_unserved_book(const FormerArena& arena, std::span<const std::string> renames) {
  if (arena.is_quarantined())
    return base::error_of(Code::quarantined,
                          arena.path() + " is quarantined. Lift that with the earlier release");
  if (auto fits = expect_memory_room(arena.directory(), 2 * arena.count_bytes()); !fits)
    return fits;
  const auto former = arena.copy();
  if (!former) return former.error();
  const commit::Store& old = (*former)->store;
  const auto read = daemon::expect_subscribers_caught_up(old, daemon::Subscribers::all);
  if (!read) return base::reword(read.error(), read.error().detail + ", using the earlier release");
  const std::vector<log::FollowerInfo> subscribers = log::list_followers(old);
  log::LogWriter writer(old, 0);
  if (auto renamed = rename_accounts(writer, renames); !renamed) return renamed;
  const uint64_t term = old.control().gate.load_relaxed() >> 1;  // The copy is private.
  commit::Executor(old).seal(term);
  const Position last = Position::of(term, log::log_end(old) - 1);
  const auto ids = recall_ids(*former);
  if (!ids) return ids.error();
  const auto request = daemon::plan_next_file(*(*former)->mapping, *arena.plan_copy(),
                                              plan_limits(old.mapping().geometry(), *ids));
  if (!request) return request.error();
  const auto fill = [&](arena::Mapping& next) -> Result<void> {
    commit::Store::format_cells(next);
    const commit::Store store(next);
    Result<void> done = convert_cells(old, store, last, *ids);
    if (done) done = daemon::finish_next_file(old, next, last);
    if (done) done = daemon::keep_subscribers(subscribers, store);
    if (!done) return done;
    copy_ring(old, store);
    commit::Executor(store).open(term + 1);
    return {};
  };
  return arena::replace(*request, fill, [] { return Result<void>(); });
}

}  // namespace casbook::migration
