#include "maintenance/carry/carry_over.h"

#include <algorithm>

#include "api/refusal.h"
#include "base/error.h"
#include "book/accounts/settings.h"
#include "book/accounts/slot_table.h"
#include "book/file_block.h"
#include "history/timeline.h"
#include "log/incarnations.h"
#include "maintenance/carry/carried_files.h"
#include "maintenance/carry/carried_payments.h"

namespace casbook::carry {

namespace {

// Returns the last record that the book shares with the source.
Result<uint64_t> find_common_lsn(const backup::RestoreSource& from, history::Timeline& timeline) {
  const backup::ReadMark own = [&](uint64_t lsn) {
    std::optional<backup::RecordMark> mark;
    const auto take = [&](const log::Record& record, const auto&) {
      log::EncodedRecord encoded;
      log::encode(log::image_of(record), encoded);
      mark = backup::mark_record(encoded.span());
      return true;
    };
    if (timeline.has({lsn, lsn}))
      (void)!timeline.read_unmoved(history::Selection({lsn, lsn}), take);
    return mark;
  };
  const uint64_t lsn =
      backup::find_fork(from.marks(), own, std::min(from.last.lsn(), timeline.end().lsn()));
  if (backup::compare_histories(from.marks(), own, lsn) == backup::HistoryMatch::same) return lsn;
  // Without those records, only a restore says where the book has left its parent.
  const log::Ancestry ancestry(timeline.core().store);
  const std::vector<Incarnation> all = ancestry.list();
  // Each restore skips the terms that its parent may have used.
  const auto child = std::find_if(all.rbegin(), all.rend(), [&](const Incarnation& one) {
    return one.after.term() <= from.last.term();
  });
  if (ancestry.has_dropped(from.last) && child->after.lsn() <= lsn) return child->after.lsn();
  return base::error_of(Code::past_missing,
                        "the book and " + from.directory() +
                            " no longer both have the record at which their histories part");
}

class CarryOver {
 public:
  CarryOver(const backup::RestoreSource& from, uint64_t from_lsn, CarryTarget& target)
      : from_(from), from_lsn_(from_lsn), target_(target) {}

  Result<void> run() {
    backup::RecordCursor cursor{{target_.totals.fork_lsn + 1, from_.last.lsn()}};
    while (!cursor.rest.is_empty()) {
      (void)!from_.read(cursor, std::bind_front(&CarryOver::take, this));
      if (!carried_) return carried_;
      if (cursor.rest.is_empty()) break;
      const uint64_t next = from_.find_record_after(cursor.rest.first).value_or(UINT64_MAX);
      const history::Range lost = history::intersect(cursor.rest, {0, next - 1});
      files_.note_gap(lost.last);
      if (auto omitted = omit(lost.last); !omitted) return omitted;
      if (lost.last >= from_lsn_)
        target_.report({{}, "records", backup::describe_records(lost), "committed", "unreadable"});
      cursor.rest.first = next;
    }
    if (!from_.end)
      target_.report({{},
                      "records",
                      "any records after LSN " + std::to_string(from_.last.lsn()),
                      "committed",
                      "unreadable"});
    accounts_.report_differences();
    return carry_settings();
  }

 private:
  bool take(std::span<const uint64_t> words, const arena::FixedHeader* known_layout) {
    log::unpack(words, *record_);
    const auto core = target_.core();
    const arena::FixedHeader& own = core->mapping->header();
    const arena::FixedHeader& layout = known_layout ? *known_layout : own;
    accounts_.learn(*record_, layout);
    files_.learn(*record_);
    const uint64_t lsn = record_->position.lsn();
    target_.totals.records += lsn >= from_lsn_;
    carried_ = lsn >= from_lsn_ ? carry(layout, own) : omit(lsn);
    return static_cast<bool>(carried_);
  }

  // Without a refusal's record, only the book's own history shows that its retry is needless.
  Result<void> omit(uint64_t lsn) {
    files_.note_omission(lsn);
    if (target_.later.is_complete()) return {};
    return base::error_of(Code::past_missing,
                          "records of the source are left out, and the book lacks a part of its "
                          "own history since the two parted, so an order could be paid twice");
  }

  Result<void> carry(const arena::FixedHeader& layout, const arena::FixedHeader& own) {
    switch (static_cast<RecordKind>(record_->kind)) {
      case RecordKind::open_ledger:
      case RecordKind::open_account:
      case RecordKind::set_limits:
      case RecordKind::change_account:
      case RecordKind::close_account:
        return accounts_.carry(*record_, layout);
      case RecordKind::payment:
      case RecordKind::refusal:
      case RecordKind::hold:
      case RecordKind::hold_void:
      case RecordKind::hold_expiry:
      case RecordKind::hold_change:
      case RecordKind::linked_payments:
      case RecordKind::linked_refusal:
        if (layout.checksum != own.checksum) history::move_changes(*record_, layout, own);
        return payments_.carry(*record_);
      case RecordKind::file_record:
        return files_.carry(*record_);
      case RecordKind::configure:
        note_settings();
        return {};
      default:
        return {};
    }
  }

  void note_settings() {
    LogRecord shown;
    shown.position = record_->position;
    shown.kind = RecordKind::configure;
    for (const log::Change& change : std::span(record_->changes, record_->change_count))
      shown.changes.push_back({change.unit(), change.word(), change.old_value, change.new_value});
    for (const Setting& setting : book::settings_in(shown)) settings_[setting.key] = setting;
  }

  // Only the last value of each key counts. One that the book has set since the fork stays.
  Result<void> carry_settings() {
    for (const auto& [key, old] : settings_) {
      const auto own = target_.book.settings();
      if (!own) return own.error();
      const auto last =
          std::ranges::find(own->history.rbegin(), own->history.rend(), key, &Setting::key);
      const Setting now = last == own->history.rend() ? Setting{} : *last;
      if (now.value == old.value) continue;
      const SettingChange change{key, old.value};
      const auto set = [&] { return target_.session.configure({&change, 1}, kCarriedUntil); };
      const auto changed = now.position.lsn() > target_.totals.fork_lsn ? Code::bad_argument
                                                                        : call_with_retries(set);
      if (changed) continue;
      if (!is_answer(changed.error())) return changed.error();
      target_.report(
          {old.position, "setting", key, old.value.value_or(""), now.value.value_or("")});
    }
    return {};
  }

  const backup::RestoreSource& from_;
  const uint64_t from_lsn_;
  CarryTarget& target_;
  CarriedAccounts accounts_{target_};
  CarriedFiles files_{target_, from_};
  CarriedPayments payments_{target_, accounts_, files_};
  std::map<std::string, Setting> settings_;
  const std::unique_ptr<log::Record> record_ = std::make_unique<log::Record>();
  Result<void> carried_;
};

}  // namespace

bool is_answer(const Error& error) {
  // After these, the same request may still succeed, so the run must stop and be repeated.
  constexpr Code kFailures[] = {
      Code::book_full,    Code::payment_window_full, Code::quarantined,      Code::io_error,
      Code::damaged,      Code::no_memory,           Code::no_space,         Code::outcome_unknown,
      Code::undone,       Code::format_older,        Code::lease_superseded, Code::lease_expired,
      Code::lease_missing};
  return error.recorded ||
         (!code_is_transient(error.code) && std::ranges::count(kFailures, error.code) == 0);
}

Result<CarryTotals> carry_over(const backup::RestoreSource& from, uint64_t from_lsn, Book& book,
                               const ReportChange& report) {
  const auto core = BookAccess::core_of(book);
  if (from.find_hash_seed() != core->mapping->geometry().hash_seed)
    return base::bad_argument("SOURCE: expected a history of this book, but " + from.directory() +
                              " has another book or none");
  if (book::SlotTable(core->store).head().is_member())
    return base::bad_argument(
        "BOOK: expected a book that is not sharded. See `casbook groups admit` instead");
  if (auto leading = api::check_leading(*core); !leading) return leading.error();
  auto session = book.open_session(Level::memory);
  if (!session) return session.error();
  // It is free again when this process ends.
  const auto grant =
      session->wait_acquire(book::kMessageLease, {.ttl = kLeaseTtlMax}, kCarryTimeout);
  if (!grant) return grant.error();
  // The timeline shows only what is durable.
  if (auto safe = book.wait(book.position(), book.best_level(), kCarryTimeout); !safe)
    return safe.error();
  history::Timeline timeline(core);
  if (auto opened = timeline.open(); !opened) return opened.error();
  const auto fork_lsn = find_common_lsn(from, timeline);
  if (!fork_lsn) return fork_lsn.error();
  const bool may_lack_later_ids =
      core->ids.may_lack_ids() && Position{core->ids.reuse_horizon()}.lsn() > *fork_lsn;
  if (*fork_lsn < from.last.lsn() && may_lack_later_ids)
    return base::bad_argument(
        "BOOK: expected a book that remembers all payment IDs since the histories parted, but it "
        "lost some before its conversion, so payments could be made twice");
  auto later = WorkSinceFork::read(timeline, *fork_lsn);
  if (!later) return later.error();
  CarryTarget target{book,         *session,          report,
                     grant->lease, std::move(*later), {.fork_lsn = *fork_lsn}};
  const auto carried = CarryOver(from, from_lsn, target).run();
  (void)!session->release(grant->lease);
  const auto safe = book.wait(book.position(), book.best_level(), kCarryTimeout);
  if (!carried || !safe) return carried ? safe.error() : carried.error();
  return target.totals;
}

}  // namespace casbook::carry
