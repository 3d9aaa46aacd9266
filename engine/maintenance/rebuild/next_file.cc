#include "maintenance/rebuild/next_file.h"

#include <algorithm>

#include "api/plan.h"
#include "base/clock.h"
#include "base/error.h"
#include "history/journal_layouts.h"
#include "journal/appender.h"
#include "journal/prefixed_storage.h"
#include "journal/resize_note.h"
#include "lease/table.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "migration/book/cell_conversion.h"

namespace casbook::daemon {

namespace {

Result<arena::CreateRequest> plan_with_limits(const arena::Mapping& old,
                                              const arena::CreateRequest& place,
                                              const NewLimits& limits) {
  const arena::Geometry& now = old.geometry();
  CreateOptions options;
  options.directory = place.directory;
  options.accounts = limits.accounts.value_or(old.capacity(arena::GrowingTable::accounts));
  options.payments = limits.payments.value_or(now.payments);
  options.leases = limits.leases.value_or(old.capacity(arena::GrowingTable::leases));
  const bool has_own_holds =
      now.hold_thousands != 0 || old.count_doublings(arena::GrowingTable::holds) != 0;
  options.holds =
      limits.holds.value_or(has_own_holds ? old.capacity(arena::GrowingTable::holds) : 0);
  options.ledgers = limits.ledgers.value_or(old.capacity(arena::GrowingTable::ledgers));
  options.sessions =
      static_cast<uint32_t>(std::min<uint64_t>(limits.sessions.value_or(now.sessions), UINT32_MAX));
  options.records = limits.records.value_or(api::find_planned_records(now));
  auto request = api::plan_arena(place.name, options);
  if (!request) return request;
  request->owner = place.owner;
  request->group = place.group;
  request->mode = place.mode;
  // The seed must not change, because the directory stores the accounts' hashes.
  request->geometry.hash_seed = now.hash_seed;
  if (now.grows_in_place) api::reserve_for_growth(*request);
  return request;
}

Result<arena::CreateRequest> find_place(const arena::Mapping& old, const std::string& directory,
                                        const std::string& book) {
  const auto shape = journal::shape_of(old);
  if (!shape) return shape.error();
  return arena::CreateRequest{.directory = directory,
                              .name = book,
                              .owner = shape->owner,
                              .group = shape->group,
                              .mode = shape->mode};
}

Result<void> copy_cells(const commit::Store& old, const commit::Store& next, Position last,
                        int64_t date_ms, migration::FormerResize former) {
  if (old.mapping().geometry().is_converted()) return book::copy_book(old, next, date_ms);
  return next.mapping().geometry().is_converted()
             ? migration::convert_cells(old, next, last, date_ms)
             : migration::repeat_resize(old, next, date_ms, former);
}

}  // namespace

Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old, const std::string& directory,
                                            const std::string& book, const NewLimits& limits) {
  const auto place = find_place(old, directory, book);
  return place ? plan_next_file(old, *place, limits) : place;
}

Result<arena::CreateRequest> plan_next_file(const arena::Mapping& old,
                                            const arena::CreateRequest& place,
                                            const NewLimits& limits) {
  auto request = plan_with_limits(old, place, limits);
  if (request && log::is_journaled(commit::Store(old))) api::reserve_for_growth(*request);
  return request;
}

Result<arena::CreateRequest> plan_ordered_file(const arena::Mapping& old,
                                               const std::string& directory,
                                               const std::string& book,
                                               const journal::ResizeOrder& order) {
  NewLimits limits{.accounts = order.accounts,
                   .payments = order.payments,
                   .leases = order.leases,
                   .ledgers = order.ledgers,
                   .holds = order.holds};
  if (order.sessions != 0) limits.sessions = order.sessions;
  if (order.records != 0) limits.records = order.records;
  const auto place = find_place(old, directory, book);
  auto request = place ? plan_with_limits(old, *place, limits) : place;
  if (!request || history::try_match_layout(order, *request)) return request;
  return base::error_of(Code::format_newer,
                        "the leader's release uses a different layout for the book. Install the "
                        "same release on this host");
}

Result<void> fill_next_file(const commit::Store& old, arena::Mapping& next, Position last,
                            int64_t date_ms, migration::FormerResize former) {
  if (auto copied = copy_cells(old, commit::Store(next), last, date_ms, former); !copied)
    return copied;
  return finish_next_file(old, next, last);
}

Result<void> finish_next_file(const commit::Store& old, arena::Mapping& next, Position last) {
  const commit::Store store(next);
  const auto leases =
      book::copy_table_unless(lease::carry_over(old, store), old, store, arena::CellTable::leases);
  if (!leases) return leases.error();
  commit::Store::format_log(next, false, Position::of(last.term(), last.lsn() + 1));
  for (uint32_t i = 0; i < kTermStarts; ++i)
    next.control().term_starts[i].initialise(old.control().term_starts[i].load_relaxed());
  return {};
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

Result<journal::Installation> write_next_journal(const commit::Store& next,
                                                 journal::Storage& storage,
                                                 const journal::CheckpointRequest& request,
                                                 const journal::JournalEnd& end, int64_t date_ms) {
  const Position last = end.position();
  const journal::ResizeNote note{.after = last,
                                 .written_ms = base::wall_clock_ms(),
                                 .date_ms = date_ms,
                                 .layout = next.mapping().header()};
  if (auto noted = journal::prepare_replay_across(storage, note); !noted) return noted.error();
  journal::PrefixedStorage incoming(storage, journal::kIncomingPrefix);
  if (auto written = checkpoint_next_file(next, incoming, request, last, end.index); !written)
    return written.error();
  const auto begun = journal::Appender::open(
      incoming, request.journal_id, request.shape,
      {.index = end.index, .term = end.term, .next_lsn = end.next_lsn},
      {.segment_bytes = journal::kSegmentBytesMin, .buffers = 1, .segments_before = end.segment});
  if (!begun) return begun.error();
  base::fault_point(base::FaultPoint::resize_after_checkpoint);  // Z3
  return journal::Installation{.first_segment = end.segment + 1,
                               .checkpoint = last.value,
                               .last_index = end.index,
                               .last_term = last.term()};
}

Result<void> keep_subscribers(std::span<const log::FollowerInfo> subscribers,
                              const commit::Store& next) {
  for (const log::FollowerInfo& subscriber : subscribers) {
    auto kept = log::Follower::open(next, {}, subscriber.name, subscriber.policy,
                                    log::Follower::Start::oldest);
    if (!kept) return kept.error();
  }
  return {};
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
