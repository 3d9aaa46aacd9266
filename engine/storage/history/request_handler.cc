#include "history/request_handler.h"

#include <algorithm>
#include <cstring>

#include "api/book_impl.h"
#include "api/payment_uses.h"
#include "base/clock.h"
#include "book/accounts/slot_table.h"
#include "history/account_ownership.h"
#include "history/account_page.h"
#include "history/book_history.h"
#include "history/catalog_calls.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::history {

namespace {

using api::HistoryKind;
using api::HistoryReply;
using api::HistoryRequest;

Result<HistoryReply> answer_payment(BookHistory& history, const HistoryRequest& request,
                                    const std::function<bool()>& must_stop) {
  const auto id = PaymentId::parse({request.id, strnlen(request.id, sizeof request.id)});
  if (!id) return id.error();
  Position position = request.position;
  if (position == Position{}) {
    const auto found = history.find_payment(*id, must_stop);
    if (!found) return found.error();
    position = found->payment.position;
  }
  HistoryReply reply;
  const auto use = api::expect_use(history.fetch(position, &reply.records), *id, position);
  if (!use) return use.error();
  return reply;
}

Result<Range> find_page_records(BookHistory& history, const HistoryRequest& request) {
  const api::Core& core = history.timeline().core();
  Range records{1, UINT64_MAX};
  // The library's own cursors have no term, and are not kept.
  const Position cursor = request.position;
  if (cursor.term() != 0 && log::standing_of(core.store, cursor) == log::Standing::undone)
    return base::error_of(Code::bad_argument, "cursor: expected a position of this book's history");
  if (request.kind == HistoryKind::oldest_first)
    records.first = std::max(records.first, cursor.lsn() + 1);
  else if (cursor.lsn() != 0)
    records.last = std::min(records.last, cursor.lsn() - 1);
  // Without a start, a statement begins where the history does.
  if (request.from_ms == HistoryRequest::kNoTime &&
      (request.kind != HistoryKind::oldest_first || cursor.lsn() == 0)) {
    const uint64_t dropped_lsn = history.timeline().contents().dropped_lsn;
    if (records.last >= dropped_lsn) records.first = dropped_lsn + 1;
  }
  if (request.from_ms != HistoryRequest::kNoTime) {
    const auto cut = history.find_cut(request.from_ms);
    if (!cut) return cut.error();
    records.first = std::max(records.first, *cut + 1);
  }
  if (request.to_ms != HistoryRequest::kNoTime) {
    const auto cut = history.find_cut(request.to_ms);
    if (!cut) return cut.error();
    records.last = std::min(records.last, *cut);
  }
  return records;
}

Result<HistoryReply> answer_page(BookHistory& history, const HistoryRequest& request,
                                 const std::function<bool()>& must_stop) {
  if (request.account >= history.timeline().core().tables.account_count())
    return Code::account_missing;
  if (request.count_max == 0 || request.count_max > kStatementLinesMax)
    return base::bad_argument("count_max: expected 1 to " + std::to_string(kStatementLinesMax));
  const auto records = find_page_records(history, request);
  if (!records) return records.error();
  if (records->is_empty()) return HistoryReply{.end = history.end()};
  const Account account{static_cast<uint32_t>(request.account), 0};
  const bool is_backward = request.kind == HistoryKind::newest_first;
  // Book::history() shows the whole log of this book, and has a cursor without a term.
  const bool is_statement = request.position.term() != 0 || request.position.lsn() == 0;
  const auto ownership = is_statement ? read_ownership(history.timeline(), account)
                                      : book::OwnershipHistory{{book::OwnershipInterval{}}};
  if (!ownership) return ownership.error();
  const auto interval =
      find_ownership_interval(*ownership, is_backward ? records->last : records->first);
  if (!interval) return interval.error();
  const Range here = intersect(*records, {interval->after + 1, interval->until});
  const Range durable = intersect(find_account_records(history.timeline().core(), account.index),
                                  {1, history.end().lsn()});
  auto page = read_account_page(history.timeline(), {account, intersect(here, durable), is_backward,
                                                     request.count_max, must_stop});
  if (!page) return page.error();
  if (here == *records) return HistoryReply{std::move(page->records), page->next, history.end()};
  // The next page reports that the statement continues in another group.
  if (page->last != Position{})
    return HistoryReply{std::move(page->records), page->last, history.end()};
  return find_ownership_interval(*ownership, is_backward ? interval->after : interval->until + 1)
      .error();
}

Result<HistoryReply> answer_held(BookHistory& history, Position at,
                                 std::span<const uint64_t> indexes) {
  if (indexes.empty()) return base::bad_argument("count_max: expected at least one account");
  if (at.lsn() > history.end().lsn()) return Code::past_missing;
  std::vector<Account> accounts;
  for (const uint64_t index : indexes) {
    if (index >= history.timeline().core().tables.account_count()) return Code::account_missing;
    accounts.push_back({static_cast<uint32_t>(index), 0});
  }
  const auto then = history.read_balances(accounts, at.lsn());
  if (!then) return then.error();
  std::map<uint64_t, Amount> held;
  for (const AccountBalance& one : then->accounts) held[one.account.index] = one.held;
  HistoryReply reply;
  for (const uint64_t index : indexes) reply.records.push_back(static_cast<uint64_t>(held[index]));
  return reply;
}

bool is_full(const HistoryReply& reply) {
  return reply.records.size() * sizeof(uint64_t) >= api::kHistoryReplyBytesMax / 2;
}

Result<HistoryReply> answer_records(BookHistory& history, const HistoryRequest& request) {
  const uint64_t after = request.position.lsn();
  const Range range{
      after + 1,
      std::min(history.end().lsn(), after + std::min(request.count_max, api::kRecordsInScanMax))};
  HistoryReply reply;
  if (range.is_empty()) return reply;
  if (!history.timeline().has(range)) return api::records_after_cursor_missing();
  const auto read = history.timeline().read(range, [&](const log::Record& record) {
    append_encoded(record, reply.records);
    return !is_full(reply);
  });
  if (!read) return read.error();
  return reply;
}

// It stops after half of the time, so that the caller can use the part that a slow disk has given.
Result<HistoryReply> answer_listed(Timeline& timeline, const HistoryRequest& request,
                                   std::span<const uint64_t> lsns,
                                   const std::function<bool()>& must_stop) {
  if (std::ranges::adjacent_find(lsns, std::greater_equal()) != lsns.end())
    return base::bad_argument("expected ascending LSNs");
  const auto timeout_ms = std::min<uint64_t>(request.timeout_ms, api::kHistoryTimeoutMax.count());
  const int64_t until_ns =
      base::monotonic_ns() + static_cast<int64_t>(timeout_ms) * base::kNsPerMs / 2;
  const Range logged{1, log::last_position(timeline.core().store).lsn()};
  Selection wanted;
  for (const uint64_t lsn : lsns)
    if (logged.has(lsn) && timeline.has({lsn, lsn})) wanted.add({lsn, lsn});
  HistoryReply reply;
  // The caller asks for each missing record again, and so learns the error.
  (void)!timeline.read(std::move(wanted), [&](const log::Record& record) {
    append_encoded(record, reply.records);
    return !is_full(reply) && base::monotonic_ns() < until_ns && !must_stop();
  });
  return reply;
}

Result<HistoryReply> answer_kind(BookHistory& history, const HistoryRequest& request,
                                 std::span<const uint64_t> call,
                                 const std::function<bool()>& must_stop) {
  if (request.kind == HistoryKind::payment) return answer_payment(history, request, must_stop);
  if (request.kind == HistoryKind::held) return answer_held(history, request.position, call);
  if (request.kind == HistoryKind::records) return answer_records(history, request);
  if (request.kind == HistoryKind::listed)
    return answer_listed(history.timeline(), request, call, must_stop);
  return answer_page(history, request, must_stop);
}

// A page waits for the disk only if it may have one of the newest records, or if its bounds depend
// on them.
Timeline::Tail choose_tail_of_page(const api::Core& core, const HistoryRequest& request) {
  const bool has_period =
      request.from_ms != HistoryRequest::kNoTime || request.to_ms != HistoryRequest::kNoTime;
  if (has_period || request.account >= core.tables.account_count() ||
      book::SlotTable(core.store).head().is_member())
    return Timeline::Tail::awaited;
  const commit::Unit account = core.tables.account(request.account);
  const Position paid{commit::peek_word(core.store, account, book::kAvailable).version};
  if (paid > log::durable_position(core.store)) return Timeline::Tail::awaited;
  return Timeline::Tail::omitted;
}

Timeline::Tail choose_tail(const api::Core& core, const HistoryRequest& request) {
  if (request.kind == HistoryKind::oldest_first || request.kind == HistoryKind::newest_first)
    return choose_tail_of_page(core, request);
  const bool needs_tail = request.kind == HistoryKind::payment ? request.position == Position{}
                                                               : request.kind == HistoryKind::held;
  return needs_tail ? Timeline::Tail::awaited : Timeline::Tail::omitted;
}

Error explain_gap(BookHistory& history, Error error) {
  // This comes first, because a later read may list the files again and find the gap filled.
  if (history.is_fetching())
    error = base::error_for(base::Reason::fetching_history,
                            error.detail.empty() ? "" : error.detail + ". ");
  const std::vector<Gap> gaps = history.list_gaps();
  if (gaps.empty() || gaps.back().behind_ms == 0) return error;
  error.detail += error.detail.empty() ? "" : ". ";
  error.detail += "The history on this host is complete after the time " +
                  std::to_string(gaps.back().behind_ms) + " ms";
  return error;
}

}  // namespace

Result<HistoryReply> answer_request(const std::shared_ptr<Catalog>& catalog,
                                    const HistoryRequest& request, std::span<const uint64_t> call,
                                    const std::function<bool()>& must_stop) {
  if (request.protocol != api::kHistoryProtocol)
    return base::error_of(Code::format_newer, "the library is newer than the daemon");
  if (request.kind == HistoryKind::catalog) {
    auto words = answer_catalog_call(*catalog, call);
    if (!words) return words.error();
    return HistoryReply{std::move(*words)};
  }
  if (request.book != api::BookFingerprint::of(*catalog->core())) return Code::book_moved;
  if (request.kind < HistoryKind::payment || request.kind > HistoryKind::listed)
    return base::bad_argument("kind: expected 1 to 8");
  auto timeline = std::make_unique<Timeline>(catalog);
  const auto opened = timeline->open(choose_tail(*catalog->core(), request));
  if (!opened) return opened.error();
  BookHistory history(BookAccess::wrap(catalog->core()), std::move(timeline));
  auto reply = answer_kind(history, request, call, must_stop);
  if (reply || reply.error().code != Code::past_missing) return reply;
  return explain_gap(history, reply.error());
}

}  // namespace casbook::history
