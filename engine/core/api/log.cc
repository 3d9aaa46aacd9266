#include <casbook/log.h>

#include <algorithm>
#include <cstring>

#include "api/log_impl.h"
#include "book/accounts/payment_record.h"
#include "log/durable.h"
#include "log/incarnations.h"
#include "log/terms.h"

namespace casbook {

using log::Fetch;

// The public numbers are those of the format; translate() casts.
constexpr bool is_same(RecordKind shown, commit::Kind kept) {
  return static_cast<uint8_t>(shown) == static_cast<uint8_t>(kept);
}
static_assert(is_same(RecordKind::other, commit::Kind::none) &&
              is_same(RecordKind::open_ledger, commit::Kind::open_ledger) &&
              is_same(RecordKind::open_account, commit::Kind::open_account) &&
              is_same(RecordKind::set_limits, commit::Kind::set_limits) &&
              is_same(RecordKind::close_account, commit::Kind::close_account) &&
              is_same(RecordKind::payment, commit::Kind::payment) &&
              is_same(RecordKind::refusal, commit::Kind::refusal) &&
              is_same(RecordKind::move_horizon, commit::Kind::move_horizon) &&
              is_same(RecordKind::lease_acquire, commit::Kind::lease_acquire) &&
              is_same(RecordKind::lease_renew, commit::Kind::lease_renew) &&
              is_same(RecordKind::lease_release, commit::Kind::lease_release) &&
              is_same(RecordKind::lease_revoke, commit::Kind::lease_revoke) &&
              is_same(RecordKind::lease_evict, commit::Kind::lease_evict) &&
              is_same(RecordKind::lease_change, commit::Kind::lease_change) &&
              is_same(RecordKind::change_account, commit::Kind::change_account) &&
              is_same(RecordKind::hold, commit::Kind::hold) &&
              is_same(RecordKind::hold_void, commit::Kind::hold_void) &&
              is_same(RecordKind::hold_expiry, commit::Kind::hold_expiry) &&
              is_same(RecordKind::linked_payments, commit::Kind::linked_payments) &&
              is_same(RecordKind::linked_refusal, commit::Kind::linked_refusal) &&
              is_same(RecordKind::forget_refunds, commit::Kind::forget_refunds) &&
              is_same(RecordKind::hold_change, commit::Kind::hold_change) &&
              is_same(RecordKind::configure, commit::Kind::configure) &&
              is_same(RecordKind::place_slots, commit::Kind::place_slots) &&
              is_same(RecordKind::begin_incarnation, commit::Kind::begin_incarnation) &&
              is_same(RecordKind::file_record, commit::Kind::file_record) &&
              is_same(RecordKind::seal, commit::Kind::seal) &&
              is_same(RecordKind::open, commit::Kind::open));

namespace api {

namespace {

// The account that a record of the book's administration is about.
Account account_of(const book::Tables& tables, const log::Record& record) {
  for (uint32_t i = 0; i < record.change_count; ++i) {
    const log::Change& change = record.changes[i];
    const uint64_t index = tables.account_of(change.unit());
    if (index == UINT64_MAX || change.word() != book::kTraits) continue;
    return {static_cast<uint32_t>(index),
            static_cast<uint32_t>(change.new_value & book::kLedgerMask)};
  }
  return {};
}

std::string lease_text(const log::Record& record, uint32_t nth) {
  if (record.kind < commit::Kind::lease_acquire || record.kind > commit::Kind::lease_change)
    return {};
  return lease::noted_text({record.notes, record.note_count}, nth);
}

}  // namespace

LogRecord translate(const commit::Store& store, const book::Tables& tables,
                    const log::Record& record) {
  LogRecord out;
  out.position = record.position;
  out.kind = static_cast<RecordKind>(record.kind);
  out.time_ms = record.time_ms;
  if (!book::read_payment_record(tables, record, out.payment))
    out.linked = book::read_payments(tables, record);
  const uint64_t incarnation = log::incarnation_if_settled(store, record.position);
  out.payment.incarnation = incarnation;
  for (PaymentInfo& payment : out.linked) payment.incarnation = incarnation;
  out.account = account_of(tables, record);
  out.name = lease_text(record, 0);
  out.value = lease_text(record, 1);
  const auto& leases = store.mapping().cells(arena::CellTable::leases);
  for (uint32_t i = 0; i < record.change_count; ++i) {
    const log::Change& change = record.changes[i];
    if (change.writes())
      out.changes.push_back({change.unit(), change.word(), change.old_value, change.new_value});
    else if (change.mode() == log::Mode::check && change.unit() >= leases.first_unit)
      out.guards.push_back({change.unit(), {change.prior}});
    if (record.kind == commit::Kind::lease_change && change.writes() &&
        change.word() == lease::kHolder && change.new_value != 0)
      if (auto name = lease_text(record, 2 + static_cast<uint32_t>(out.granted.size()));
          !name.empty())
        out.granted.emplace_back(change.unit(), std::move(name));
  }
  return out;
}

namespace {

Result<std::optional<LogRecord>> answer(const Core& core, Fetch result, const log::Record& record) {
  switch (result) {
    case Fetch::got:
      return std::optional<LogRecord>(translate(core, record));
    case Fetch::end:
      return std::optional<LogRecord>();
    case Fetch::overrun:
      return Code::overrun;
    case Fetch::damaged:
      break;
  }
  return Code::damaged;
}

}  // namespace
}  // namespace api

const char* record_kind_name(RecordKind kind) {
  switch (kind) {
    case RecordKind::other: break;
    case RecordKind::open_ledger: return "open_ledger";
    case RecordKind::open_account: return "open_account";
    case RecordKind::set_limits: return "set_limits";
    case RecordKind::close_account: return "close_account";
    case RecordKind::payment: return "payment";
    case RecordKind::refusal: return "refusal";
    case RecordKind::move_horizon: return "move_horizon";
    case RecordKind::lease_acquire: return "lease_acquire";
    case RecordKind::lease_renew: return "lease_renew";
    case RecordKind::lease_release: return "lease_release";
    case RecordKind::lease_revoke:
      return "lease_revoke";
    case RecordKind::lease_evict:
      return "lease_evict";
    case RecordKind::lease_change:
      return "lease_change";
    case RecordKind::change_account:
      return "change_account";
    case RecordKind::hold:
      return "hold";
    case RecordKind::hold_void:
      return "hold_void";
    case RecordKind::hold_expiry:
      return "hold_expiry";
    case RecordKind::linked_payments:
      return "linked_payments";
    case RecordKind::linked_refusal:
      return "linked_refusal";
    case RecordKind::forget_refunds:
      return "forget_refunds";
    case RecordKind::hold_change:
      return "hold_change";
    case RecordKind::place_slots:
      return "place_slots";
    case RecordKind::begin_incarnation:
      return "begin_incarnation";
    case RecordKind::file_record:
      return "file_record";
    case RecordKind::configure:
      return "configure";
    case RecordKind::seal: return "seal";
    case RecordKind::open: return "open";
  }
  return "other";
}

LogReader::LogReader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
LogReader::LogReader(LogReader&&) noexcept = default;
LogReader& LogReader::operator=(LogReader&&) noexcept = default;
LogReader::~LogReader() = default;

Result<LogReader> LogReader::Impl::open(const std::shared_ptr<api::Core>& core, Position from,
                                        Level level) {
  uint64_t lsn = log::log_floor(core->store);
  if (from.value != 0) {
    lsn = from.lsn();
    log::Record record;
    const Fetch result = log::fetch(core->store, lsn, record);
    if (result == Fetch::overrun) return Code::overrun;
    if (result == Fetch::got && record.position != from) return Code::undone;
    if (log::standing_of(core->store, from) == log::Standing::undone) return Code::undone;
    if (result == Fetch::end && lsn > log::log_end(core->store))
      return Error{Code::bad_argument, false, 0, 0, "the position is after the end of the log"};
  }
  return LogReader(std::make_unique<Impl>(core, lsn, level));
}

Fetch LogReader::Impl::fetch(log::Record& record) {
  const commit::Store& store = core->store;
  const bool is_at_end = level == Level::durable && next > log::durable_position(store).lsn();
  const Fetch result = is_at_end ? Fetch::end : log::fetch(store, next, record);
  if (result == Fetch::got) ++next;
  return result;
}

Result<std::optional<LogRecord>> LogReader::next() {
  if (impl_->core->is_forked()) return Code::forked;
  log::Record record;
  Fetch result = impl_->fetch(record);
  // Once more: behind an end that is looked at after that nothing is published.
  if (result == Fetch::end && api::is_over(*impl_->core)) {
    result = impl_->fetch(record);
    if (result == Fetch::end) return Code::book_moved;
  }
  return api::answer(*impl_->core, result, record);
}

uint64_t LogReader::skip_to_oldest() {
  if (impl_->core->is_forked()) return 0;
  const uint64_t floor = log::log_floor(impl_->core->store);
  if (floor <= impl_->next) return 0;
  const uint64_t skipped = floor - impl_->next;
  impl_->next = floor;
  return skipped;
}

LogFollower::LogFollower(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
LogFollower::LogFollower(LogFollower&&) noexcept = default;
LogFollower& LogFollower::operator=(LogFollower&&) noexcept = default;
LogFollower::~LogFollower() = default;

Result<std::optional<LogRecord>> LogFollower::next() {
  if (impl_->core->is_forked()) return Code::forked;
  log::Record record;
  Fetch result = impl_->follower.next(record);
  if (result == Fetch::end && api::is_over(*impl_->core)) {
    result = impl_->follower.next(record);
    if (result == Fetch::end) return Code::book_moved;
  }
  return api::answer(*impl_->core, result, record);
}

void LogFollower::release() {
  if (!impl_->core->is_forked()) impl_->follower.release();
}

void LogFollower::remove() {
  if (!impl_->core->is_forked()) impl_->follower.remove();
}

}  // namespace casbook
