#include "maintenance/rebuild/new_incarnation.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/incarnation_text.h"
#include "base/random_word.h"
#include "book/accounts/accounts.h"
#include "log/incarnations.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// The mark has the terms that the restore skipped. Failed elections may have skipped more.
log::Fork find_fork(const commit::Store& store, const journal::BookShape& shape) {
  log::Fork fork{.after = {shape.restored_after}, .last_skipped_term = shape.restored_term};
  for (const base::AtomicU64& slot : store.control().term_starts) {
    const Position start{slot.load_relaxed()};  // this thread wrote them
    if (start.lsn() == fork.after.lsn() + 1 && start.term() > fork.last_skipped_term)
      fork.last_skipped_term = start.term() - 1;
  }
  return fork;
}

}  // namespace

Result<void> begin_incarnation_if_due(log::LogWriter& writer, const journal::BookShape& shape,
                                      const std::function<Result<void>()>& make_room) {
  if (!shape.is_restored()) return {};
  const commit::Store& store = writer.store();
  const log::Ancestry ancestry(store);
  if (ancestry.has_begun_after({shape.restored_after})) return {};
  const uint64_t id = base::random_word() | 1;
  commit::WriteSet set;
  if (!ancestry.plan_next(set, id, find_fork(store, shape), base::wall_clock_ms()))
    return base::error_of(
        Code::book_full,
        "the book has no space to record the incarnation that this restore or recovery begins");
  // Progress: that of the journal, which makes room in the ring.
  for (;;) {
    const commit::Outcome outcome = writer.commit(set).outcome;  // LINEARIZATION POINT
    if (outcome == commit::Outcome::committed) break;
    Error failure = book::failure_of(store, outcome);
    if (failure.code != Code::backpressure) return failure;
    if (auto made = make_room(); !made) return made;
  }
  log_event(Severity::info, "incarnation_begun",
            {{"incarnation", base::format_incarnation(id)}, {"after", shape.restored_after}});
  return {};
}

}  // namespace casbook::daemon
