#include "maintenance/rebuild/group_resize.h"

#include <algorithm>
#include <cstring>

#include "api/core.h"
#include "base/assert.h"
#include "history/archive.h"
#include "journal/checkpoint.h"
#include "journal/entry_mending.h"
#include "log/durable.h"
#include "log/follower.h"
#include "log/log_reader.h"
#include "migration/book/id_recall.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// An io_error, such as a lack of descriptors, says nothing about the file.
bool is_checkpoint_lost(const Error& error) {
  return journal::is_damage(error.code) || error.code == Code::format_older;
}

}  // namespace

Result<journal::ResizeOrder> try_resize(const Config& config, const commit::Store& old,
                                        const NewLimits& limits) {
  // A subscriber that is attached reads the old file to its end.
  if (auto read = expect_subscribers_caught_up(old, Subscribers::absent); !read)
    return read.error();
  const auto request = plan_next_file(old.mapping(), config.create.directory, config.book, limits);
  if (!request) return request.error();
  const arena::Geometry& geometry = request->geometry;
  journal::ResizeOrder order{.accounts = geometry.accounts,
                             .payments = geometry.payments,
                             .leases = geometry.leases,
                             .ledgers = geometry.ledgers,
                             .sessions = limits.sessions.value_or(0),
                             .records = limits.records.value_or(0),
                             .date_ms = book::read_book_date(old),
                             .holds = uint64_t{1000} * geometry.hold_thousands};
  const auto tried = arena::create_unnamed(*request, [&](arena::Mapping& next) -> Result<void> {
    commit::Store::format_cells(next);
    order.layout_digest = journal::digest_cell_layout(next.header());
    return fill_next_file(old, next, log::last_position(old), order.date_ms);
  });
  if (!tried) return tried.error();
  return order;
}

Result<void> remove_damaged_checkpoints_after(journal::Storage& storage, Position position) {
  const auto names = journal::list_checkpoints(storage);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (journal::checkpoint_position(name).value_or(Position{}) <= position) break;
    const auto verified = journal::verify_checkpoint(storage, name);
    if (verified) continue;
    if (!is_checkpoint_lost(verified.error())) return verified.error();
    if (auto removed = storage.remove(name); !removed) return removed;
    log_event(Severity::warn, "checkpoint_removed", {{"error", verified.error().message()}});
  }
  return {};
}

Result<void> checkpoint_resized_book(const Config& config, const std::shared_ptr<api::Core>& old,
                                     const raft::LogEntry& entry, journal::Storage& storage,
                                     journal::CheckpointRequest request) {
  const auto decoded = journal::decode_resize_order(entry.body);
  CASBOOK_ASSERT(decoded);
  const journal::ResizeOrder& order = *decoded;
  const auto planned =
      plan_ordered_file(*old->mapping, config.create.directory, config.book, order);
  if (!planned) return planned.error();
  if (planned->geometry.is_converted() && !old->mapping->geometry().is_converted()) {
    Result<void> done = migration::write_converted_runs(old, entry.last());
    if (done)
      done = history::drop_missing_beginning(storage.describe(), log::last_position(old->store));
    if (!done) return done;
  }
  return arena::create_unnamed(*planned, [&](arena::Mapping& next) -> Result<void> {
    commit::Store::format_cells(next);
    auto filled =
        fill_next_file(old->store, next, entry.last(), order.date_ms, {order.former_horizon});
    if (!filled) return filled;
    // The new file would not be quarantined, and its checkpoint would preserve the damage.
    if (old->store.closed_code() == Code::quarantined) return Code::quarantined;
    auto shape = journal::shape_of(next);
    if (!shape) return shape.error();
    shape->founding_digest = request.shape.founding_digest;
    request.shape = *shape;
    return checkpoint_next_file(commit::Store(next), storage, request, entry.last(), entry.index);
  });
}

void move_subscribers(const commit::Store& old, const commit::Store& next) {
  for (const log::FollowerInfo& subscriber : log::list_followers(old)) {
    if (subscriber.name == log::kJournalFollower) continue;
    // This fails harmlessly if the subscriber has already moved to the new file.
    (void)!log::Follower::open(next, {}, subscriber.name, subscriber.policy,
                               log::Follower::Start::oldest);
    if (!subscriber.is_alive && !has_only_marks_and_ticks(old, subscriber.next_lsn))
      log_event(Severity::warn, "records_skipped",
                {{"follower", subscriber.name},
                 {"from_lsn", subscriber.next_lsn},
                 {"records", subscriber.lag}});
  }
}

}  // namespace casbook::daemon
