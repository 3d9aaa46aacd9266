#include "history/book_history.h"

#include <algorithm>

#include "api/book_impl.h"
#include "api/log_impl.h"
#include "api/payment_search.h"
#include "api/payment_uses.h"
#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/reading.h"
#include "book/accounts/shown_payments.h"
#include "book/accounts/slot_table.h"
#include "book/ids/retry_id.h"
#include "history/account_ownership.h"
#include "history/account_page.h"
#include "history/balances.h"
#include "history/holdings.h"
#include "history/time_cuts.h"
#include "journal/directory_storage.h"

namespace casbook::history {

namespace {

Result<void> expect_no_gap(const Timeline& timeline, Range range) {
  return timeline.has(range) ? Result<void>() : Code::past_missing;
}

LogRecord show_record(const api::Core& core, const log::Record& record) {
  LogRecord shown = api::translate(core, record);
  if (!book::is_step_of_crossing(core.tables, record)) return shown;
  if (!shown.linked.empty()) shown.payment = std::exchange(shown.linked, {}).back();
  if (!book::hide_internal_hold(shown.payment)) shown.payment = {};
  return shown;
}

}  // namespace

BookHistory::BookHistory(Book book, std::unique_ptr<Timeline> timeline)
    : book_(std::move(book)), timeline_(std::move(timeline)) {
  CASBOOK_ASSERT(timeline_ && timeline_->is_open());
}

BookHistory::BookHistory(BookHistory&&) noexcept = default;
BookHistory::~BookHistory() = default;

Result<BookHistory> BookHistory::open(const std::string& book, const std::string& directory) {
  const auto core = api::open_core(directory, book, arena::Access::read_only);
  if (!core) return core.error();
  auto timeline = std::make_unique<Timeline>(*core);
  if (auto opened = timeline->open(); !opened) return opened.error();
  return BookHistory(BookAccess::wrap(*core), std::move(timeline));
}

Position BookHistory::end() const { return timeline_->end(); }

Period BookHistory::unbroken() const {
  return {std::min(timeline_->runs().back().first - 1, end().lsn()), end().lsn()};
}

std::vector<Gap> BookHistory::list_gaps() {
  constexpr uint64_t kMarksInRowMax = 64;  // more: the date is not told
  std::vector<Gap> gaps;
  Range before{1, 0};
  for (const Range& run : std::vector(timeline_->runs())) {
    Gap gap{before.last + 1, run.first - 1};
    const Range tail{std::max(before.first + kMarksInRowMax, before.last) - kMarksInRowMax,
                     before.last};
    before = run;
    if (gap.first_lsn > gap.last_lsn) continue;
    (void)!timeline_->read(tail, [&](const log::Record& record) {
      gap.before_ms = record.time_ms ? record.time_ms : gap.before_ms;
      return true;
    });
    (void)!timeline_->read({run.first, std::min(run.last, end().lsn())},
                           [&](const log::Record& record) {
                             gap.behind_ms = record.time_ms;
                             return record.time_ms == 0;
                           });
    gap.is_dropped = gap.last_lsn <= timeline_->contents().dropped_lsn;
    gaps.push_back(gap);
  }
  return gaps;
}

Result<uint64_t> BookHistory::find_cut(CutSearch& search, int64_t time_ms) {
  const auto cut = search.find(time_ms);
  if (!cut) return cut.error();
  if (cut->is_doubtful) doubtful_lsns_.push_back(cut->next_lsn);
  return cut->lsn;
}

Result<uint64_t> BookHistory::find_cut(int64_t time_ms) {
  CutSearch search(*timeline_, {&time_ms, 1});
  if (auto opened = search.open(); !opened) return opened.error();
  return find_cut(search, time_ms);
}

Result<Period> BookHistory::find_period(std::optional<int64_t> from_ms,
                                        std::optional<int64_t> to_ms) {
  if (!from_ms && !to_ms) return unbroken();
  const int64_t times[] = {from_ms.value_or(0), to_ms.value_or(0)};
  CutSearch search(*timeline_, times);
  if (auto opened = search.open(); !opened) return opened.error();
  const auto until = to_ms ? find_cut(search, *to_ms) : end().lsn();
  if (!until) return until.error();
  Result<uint64_t> after = from_ms ? find_cut(search, *from_ms) : *until;
  for (const Range& run : timeline_->runs())
    if (!from_ms && run.has(*until)) after = run.first - 1;
  if (!after) return after.error();
  if (auto whole = expect_no_gap(*timeline_, {*after + 1, *until}); !whole) return whole.error();
  return Period{*after, *until};
}

Result<LogRecord> BookHistory::fetch(Position position, std::vector<uint64_t>* encoded) {
  if (position.lsn() == 0 || position.lsn() > book_.position().lsn())
    return base::bad_argument("position " + std::to_string(position.value) + " is outside the log");
  const Range range{position.lsn(), position.lsn()};
  if (auto whole = expect_no_gap(*timeline_, range); !whole) return whole.error();
  LogRecord found;
  const auto read = timeline_->read(range, [&](const log::Record& record) {
    found = api::translate(timeline_->core(), record);
    if (encoded) append_encoded(record, *encoded);
    return true;
  });
  if (!read) return read.error();
  if (found.position != position) return Code::undone;
  return found;
}

Result<BookSnapshot> BookHistory::read_balances(std::span<const Account> accounts, uint64_t lsn) {
  return find_balances(*timeline_, accounts, lsn);
}

Result<void> BookHistory::check_served(Account account, uint64_t lsn) {
  const auto ownership = read_ownership(*timeline_, account);
  const auto interval =
      ownership ? find_ownership_interval(*ownership, lsn + 1) : ownership.error();
  return interval ? Result<void>() : interval.error();
}

bool BookHistory::is_fetching() const {
  const Contents& contents = timeline_->contents();
  if (!timeline_->core().store.is_replicated()) return false;
  const RangeSet gaps =
      subtract_ranges({{contents.dropped_lsn + 1, end().lsn()}}, timeline_->runs());
  const auto journal = journal::DirectoryStorage::at(timeline_->directory());
  return !subtract_ranges(gaps, read_absent_records(journal)).empty();
}

Result<void> BookHistory::read_records(Period period, const RecordSink& sink) {
  const Range range{period.after + 1, period.until};
  if (auto whole = expect_no_gap(*timeline_, range); !whole) return whole;
  return timeline_->read(range, [&](const log::Record& record) {
    return sink(show_record(timeline_->core(), record));
  });
}

Result<void> BookHistory::read_listed(std::span<const IndexKey> keys, Period period,
                                      const RecordSink& sink) {
  const Range range{period.after + 1, period.until};
  if (auto whole = expect_no_gap(*timeline_, range); !whole) return whole;
  return Index(*timeline_).read(keys, range, [&](const log::Record& record) {
    return sink(show_record(timeline_->core(), record));
  });
}

Result<void> BookHistory::read_records_of(const PaymentId& id, Period period,
                                          const RecordSink& sink) {
  IndexKey keys[] = {key_of_payment(id), key_of_payment(book::make_retry_id(id))};
  std::ranges::sort(keys);
  return read_listed(keys, period, sink);
}

Result<void> BookHistory::read_records_of(Account account, Period period, const RecordSink& sink) {
  return read_listed(list_keys_of_account(account.index), period, sink);
}

Result<void> BookHistory::read_movements(const AccountBalance& opening, Period period,
                                         const std::function<bool(const Movement&)>& sink) {
  const api::Core& core = timeline_->core();
  const commit::Unit unit = core.tables.account(opening.account.index);
  AccountBalance balance = opening;
  Position broken_at;
  const Range range{period.after + 1, period.until};
  if (auto whole = expect_no_gap(*timeline_, range); !whole) return whole;
  const IndexKey keys[] = {key_of_balance(opening.account.index, book::kAvailable),
                           key_of_balance(opening.account.index, book::kHeld)};
  auto read = Index(*timeline_).read(keys, range, [&](const log::Record& record) {
    const AccountBalance before = balance;
    bool is_moved = false;
    for (const log::Change& change : std::span(record.changes, record.change_count)) {
      if (change.unit() != unit || !change.writes() || change.word() > book::kHeld) continue;
      Amount& word = change.word() == book::kHeld ? balance.held : balance.available;
      if (word != static_cast<Amount>(change.old_value)) broken_at = record.position;
      word = static_cast<Amount>(change.new_value);
      is_moved = record.kind != log::Kind::open_account;
    }
    if (broken_at != Position{}) return false;
    if (!is_moved) return true;
    const Movement movement{show_record(core, record), before, balance};
    const bool is_internal =
        !movement.record.payment.record_held && book::is_step_of_crossing(core.tables, record);
    return is_internal || sink(movement);
  });
  if (broken_at == Position{}) return read;
  return base::error_of(Code::damaged, "the record at position " + std::to_string(broken_at.value) +
                                           " does not start from the account's previous balance");
}

// After a drop the book itself knows that an ID is unused, unless its conversion could not recall
// it. In a sharded deployment an ID may have moved away instead.
bool BookHistory::may_be_in_gap(const PaymentId& id) const {
  if (unbroken().after == 0) return false;
  if (unbroken().after > timeline_->contents().dropped_lsn) return true;
  const api::Core& core = timeline_->core();
  if (book::SlotTable(core.store).head().is_member()) return true;
  const auto known = book::look_up(core.store, core.tables, core.ids, id);
  return known || known.error().code != Code::payment_missing || core.ids.may_lack_ids();
}

Result<std::optional<LogRecord>> BookHistory::find_last(
    const PaymentId& id, const std::function<bool(const LogRecord&)>& is_wanted,
    const std::function<bool()>& must_stop) {
  std::optional<LogRecord> found;
  bool is_stopped = false;
  for (auto pieces = Index(*timeline_).list_pieces(); !found && !pieces.empty();
       pieces.pop_back()) {
    const Range& piece = pieces.back().records;
    const auto read = read_listed(std::array{key_of_payment(id)}, {piece.first - 1, piece.last},
                                  [&](const LogRecord& record) {
                                    if (is_wanted(record)) found = record;
                                    is_stopped = must_stop && must_stop();
                                    return !is_stopped;
                                  });
    if (!read) return read.error();
    if (is_stopped)
      return base::error_of(Code::wait_timeout, "the search of the journal for payment " +
                                                    base::quoted(id.value.text()) +
                                                    " did not finish. Retry with a longer timeout");
  }
  if (!found && may_be_in_gap(id))
    return base::error_of(Code::past_missing,
                          "payment " + base::quoted(id.value.text()) + " may be in a gap");
  return found;
}

Result<api::FoundPayment> BookHistory::find_payment(const PaymentId& id,
                                                    const std::function<bool()>& must_stop,
                                                    book::PayerSlot slot) {
  const api::Core& core = timeline_->core();
  const bool is_sharded = book::SlotTable(core.store).head().is_placed();
  const std::string name = "payment " + base::quoted(id.value.text());
  const auto search = [&](bool must_have_paid) -> Result<api::FoundPayment> {
    const auto is_wanted = [&](const LogRecord& record) {
      const auto use = api::find_use(record, id);
      if (!use || (is_sharded && slot && api::find_payer_slot(core, *use) != slot)) return false;
      return !must_have_paid || api::has_paid(record, id);
    };
    const auto record = find_last(id, is_wanted, must_stop);
    if (!record) return record.error();
    if (!*record) return base::error_of(Code::payment_missing, "the book has no " + name);
    return api::FoundPayment{*api::find_use(**record, id), (*record)->guards};
  };
  auto last = search(false);
  // Before its conversion, the book may have refused an ID that it had paid and then forgotten.
  if (!last || last->payment.executed || last->payment.refusal == Code::outcome_unknown ||
      last->payment.position.value > core.ids.reuse_horizon())
    return last;
  slot = api::find_payer_slot(core, last->payment);
  auto paid = search(true);
  return paid || paid.error().code != Code::payment_missing ? paid : last;
}

}  // namespace casbook::history
