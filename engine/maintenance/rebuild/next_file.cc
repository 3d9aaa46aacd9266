#include "maintenance/rebuild/next_file.h"

#include <algorithm>

#include "api/plan.h"
#include "base/error.h"
#include "lease/table.h"
#include "log/durable.h"
#include "log/follower.h"
#include "log/log_reader.h"

namespace casbook::daemon {

namespace {

// Inverts api/plan.cc to find the requested record count. Rounding never enlarges the ring.
uint64_t records_of(const arena::Geometry& geometry) {
  constexpr uint64_t kRecordBytesPlanned = 512;
  const uint64_t in_block = kBlockBytesDefault / kRecordBytesPlanned;
  const uint64_t blocks = geometry.blocks - std::min(geometry.blocks, 2 * geometry.sessions + 16);
  const uint64_t margin = 2 * log_margin(static_cast<uint32_t>(geometry.sessions));
  const uint64_t slots = geometry.records - std::min(geometry.records, margin);
  return std::max<uint64_t>(64, std::min((blocks + 1) * in_block, slots) * 8 / 9);
}

}  // namespace

Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old, const std::string& directory,
                                            const std::string& book, const NewLimits& limits) {
  const arena::Geometry& now = old.geometry();
  const auto shape = journal::shape_of(old);
  if (!shape) return shape.error();
  CreateOptions options;
  options.directory = directory;
  options.accounts = limits.accounts.value_or(old.capacity(arena::GrowingTable::accounts));
  options.payments = limits.payments.value_or(now.payments);
  options.payments_per_day = limits.payments_per_day;
  options.leases = limits.leases.value_or(old.capacity(arena::GrowingTable::leases));
  const bool has_own_holds =
      now.hold_thousands != 0 || old.count_doublings(arena::GrowingTable::holds) != 0;
  options.holds =
      limits.holds.value_or(has_own_holds ? old.capacity(arena::GrowingTable::holds) : 0);
  options.ledgers = limits.ledgers.value_or(old.capacity(arena::GrowingTable::ledgers));
  options.sessions =
      static_cast<uint32_t>(std::min<uint64_t>(limits.sessions.value_or(now.sessions), UINT32_MAX));
  options.records = limits.records.value_or(records_of(now));
  options.window = limits.window.value_or(std::chrono::milliseconds(now.window_ms));
  options.owner = shape->owner, options.group = shape->group, options.mode = shape->mode;
  auto request = api::plan_arena(book, options);
  // The seed must not change, because the directory stores the accounts' hashes.
  if (request) request->geometry.hash_seed = now.hash_seed;
  if (request && (now.grows_in_place || limits.grows_in_place)) api::reserve_for_growth(*request);
  return request;
}

Result<book::MigrationTime> fill_next_file(const commit::Store& old, arena::Mapping& next,
                                           Position last,
                                           const std::optional<book::MigrationTime>& time) {
  commit::Store::format_cells(next);
  return fill_formatted_file(old, next, last, time);
}

Result<book::MigrationTime> fill_formatted_file(const commit::Store& old, arena::Mapping& next,
                                                Position last,
                                                const std::optional<book::MigrationTime>& time) {
  const commit::Store store(next);
  auto carried = book::migrate_book(old, store, time);
  if (!carried) return carried;
  const auto leases =
      book::copy_table_unless(lease::carry_over(old, store), old, store, arena::CellTable::leases);
  if (!leases) return leases.error();
  commit::Store::format_log(next, false, Position::of(last.term(), last.lsn() + 1));
  for (uint32_t i = 0; i < kTermStarts; ++i)
    next.control().term_starts[i].initialise(old.control().term_starts[i].load_relaxed());
  return carried;
}

Result<void> checkpoint_next_file(const commit::Store& next, journal::Storage& storage,
                                  journal::CheckpointRequest request, Position last,
                                  uint64_t index) {
  request.index_of = [index](uint64_t) { return index; };
  // The ring is empty, so the writer asks for one record, and reads only its position.
  request.records = [last](uint64_t from, uint64_t to, const auto& sink) -> Result<void> {
    const uint64_t words[] = {0, 0, last.value};
    if (from != to) sink(words);
    return {};
  };
  const auto written = journal::write_checkpoint(next, storage, request);
  if (!written) return written.error();
  const auto verified = journal::verify_checkpoint(storage, written->name);
  return verified ? Result<void>() : verified.error();
}

bool has_only_marks_and_ticks(const commit::Store& store, uint64_t from_lsn) {
  log::Record record;
  for (uint64_t lsn = from_lsn, end = log::log_end(store); lsn < end; ++lsn) {
    if (log::fetch(store, lsn, record) != log::Fetch::got) return false;
    if (record.kind != log::Kind::seal && record.kind != log::Kind::open &&
        record.kind != log::Kind::move_horizon)
      return false;
  }
  return true;
}

Result<void> expect_subscribers_caught_up(const commit::Store& old, Subscribers which) {
  for (const log::FollowerInfo& subscriber : log::list_followers(old)) {
    if (subscriber.name == log::kJournalFollower) continue;
    if (which == Subscribers::absent && subscriber.is_alive) continue;
    if (has_only_marks_and_ticks(old, subscriber.next_lsn)) continue;
    return base::error_of(
        Code::backpressure,
        "subscriber " + subscriber.name + " has " + std::to_string(subscriber.lag) +
            " unread records. Let it catch up, or remove it with `casbook unfollow`");
  }
  return {};
}

}  // namespace casbook::daemon
