// Book::status(): everything an operator asks first, read without delaying anybody.
#include <casbook/book.h>

#include <algorithm>
#include <cstring>

#include "api/admission.h"
#include "api/core.h"
#include "arena/counters.h"
#include "arena/duration_line.h"
#include "arena/sparse_file.h"
#include "book/accounts/slot_table.h"
#include "book/ids/table_fill.h"
#include "book/pay/hold_reading.h"
#include "lease/listing.h"
#include "log/follower.h"

namespace casbook::api {

namespace {

std::vector<SessionStatus> list_sessions(const Core& core) {
  std::vector<SessionStatus> list;
  const auto* attachments = core.mapping->region<arena::AttachmentSlot>(arena::Region::attachments);
  for (uint32_t i = 0; i < core.store.sessions(); ++i) {
    const arena::SessionSlot& slot = core.store.session(i);
    const uint64_t state = slot.owner.lo.load_relaxed();
    const arena::AttachmentRef owner{slot.owner.hi.load_relaxed()};
    if (static_cast<arena::SlotState>(state & 3) != arena::SlotState::live) continue;
    if (owner.index() >= core.mapping->geometry().attachments) continue;
    SessionStatus status;
    status.index = i;
    status.attachment = owner.index();
    status.pid = static_cast<int64_t>(attachments[owner.index()].pid.load_relaxed());
    status.alive = arena::is_attachment_alive(*core.mapping, owner);
    status.commits = slot.commits.load_relaxed();
    status.conflicts = slot.conflicts.load_relaxed();
    status.refusals = slot.refusals.load_relaxed();
    status.helps = slot.helps.load_relaxed();
    list.push_back(status);
  }
  return list;
}

void add_limits(const Core& core, BookStatus& status) {
  const arena::Geometry& geometry = core.mapping->geometry();
  status.accounts_max = core.mapping->capacity(arena::GrowingTable::accounts);
  status.ledgers_max = core.mapping->capacity(arena::GrowingTable::ledgers);
  status.payments_max = geometry.payments;
  status.leases_max = core.mapping->capacity(arena::GrowingTable::leases);
  status.sessions_max = static_cast<uint32_t>(geometry.sessions);
  status.records_max = geometry.records;
}

std::vector<FollowerStatus> list_followers(const Core& core) {
  std::vector<FollowerStatus> list;
  for (const log::FollowerInfo& follower : log::list_followers(core.store))
    list.push_back(
        {follower.name, follower.lag, static_cast<FullPolicy>(follower.policy), follower.is_alive});
  return list;
}

uint64_t records_held(const Core& core) {
  const uint64_t floor = log::log_floor(core.store);
  const uint64_t end = log::log_end(core.store);
  return end > floor ? end - floor : 0;
}

std::chrono::milliseconds clock_ahead(const Core& core) {
  return std::chrono::milliseconds(
      book::Age(core.store, core.tables).clock_ahead_ms(base::wall_clock_ms()));
}

template <class Status>
void add_leases(const Core& core, Status& status) {
  const lease::Census census = lease::Listing(core.store, core.lives).count();
  status.leases_held = census.held;
  status.leases_expired = census.lapsed;
  status.lease_waiters = census.waiters;
  status.lease_wait_longest = census.longest_wait;
}

}  // namespace

BookActivity read_activity(const Core& core) {
  BookActivity status;
  for (uint32_t i = 0; i < core.store.sessions(); ++i) {
    const arena::SessionSlot& lines = core.store.session(i);
    CASBOOK_SESSION_COUNTERS(CASBOOK_READ_COUNTER)
    status.sessions += arena::slot_state(lines.owner.lo.load_relaxed()) == arena::SlotState::live;
  }
  status.takeovers = core.store.control().takeovers.load_relaxed();
  add_leases(core, status);
  status.records_held = records_held(core);
  status.records_max = core.mapping->geometry().records;
  status.followers = list_followers(core);
  status.clock_ahead = clock_ahead(core);
  status.payments_fill = book::estimate_id_share(core.store, book::SampledBuckets::close);
  return status;
}

BookStatus read_status(const Core& core) {
  BookStatus status;
  const arena::FixedHeader& header = core.mapping->header();
  const auto* name = reinterpret_cast<const char*>(header.book_name);
  status.name = std::string(name, strnlen(name, sizeof(header.book_name)));
  status.path = core.mapping->path();
  status.bytes = arena::count_used_bytes(*core.mapping);
  add_limits(core, status);
  status.accounts = core.accounts.accounts_opened();
  status.ledgers = core.accounts.ledgers_opened();
  const book::HoldCounts holds = book::count_holds(core.store, core.tables);
  status.holds_open = holds.open, status.holds_used = holds.used;
  status.holds_max = core.mapping->capacity(arena::GrowingTable::holds);
  const auto fill = core.ids.fill();
  status.payment_entries = fill.entries_used;
  status.payment_entries_max = fill.entries_total;
  add_leases(core, status);
  status.records_held = records_held(core);
  const arena::Durations payments =
      arena::read_durations(core.mapping->commit_times().pay, arena::kCommitTimeUnit);
  status.payment_p50 = payments.quantile(0.5);
  status.payment_p99 = payments.quantile(0.99);
  status.payment_max = payments.quantile(1);
  status.payments_sampled = payments.count;
  status.payments_fill = book::estimate_id_share(core.store, book::SampledBuckets::close);
  // [gate] Only looked at.
  const uint64_t gate = core.store.control().gate.load_acquire();
  status.open = gate & 1;
  status.quarantined = !status.open && core.store.closed_code() == Code::quarantined;
  status.term = gate >> 1;
  status.takeovers = core.store.control().takeovers.load_relaxed();
  status.sessions = list_sessions(core);
  status.followers = list_followers(core);
  status.clock_ahead = clock_ahead(core);
  return status;
}

Result<void> check_admitted(const std::string& directory, const std::string& name) {
  const auto core = open_core(directory, name, arena::Access::read_only);
  if (!core) return core.error();
  return book::check_admitted((*core)->store);
}

}  // namespace casbook::api
