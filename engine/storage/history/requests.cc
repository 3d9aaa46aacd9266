#include "history/requests.h"

#include <cstring>

#include "api/book_impl.h"
#include "api/payment_uses.h"
#include "history/account_page.h"
#include "history/catalog_calls.h"
#include "history/past.h"
#include "log/terms.h"

namespace casbook::past {

namespace {

using api::HistoryKind;
using api::HistoryReply;
using api::HistoryRequest;

Result<HistoryReply> answer_payment(Past& past, const HistoryRequest& request,
                                    const std::function<bool()>& must_stop) {
  const auto id = PaymentId::parse({request.id, strnlen(request.id, sizeof request.id)});
  if (!id) return id.error();
  Position position = request.position;
  if (position == Position{}) {
    const auto found = past.find_payment(*id, must_stop);
    if (!found) return found.error();
    position = found->payment.position;
  }
  HistoryReply reply;
  const auto use = api::expect_use(past.fetch(position, &reply.records), *id, position);
  if (!use) return use.error();
  return reply;
}

Result<Range> find_page_records(Past& past, const HistoryRequest& request) {
  const api::Core& core = past.timeline().core();
  Range records = intersect(find_account_records(core, request.account), {1, past.end().lsn()});
  // The library's own cursors have no term, and are not kept.
  const Position cursor = request.position;
  if (cursor.term() != 0 && log::standing_of(core.store, cursor) == log::Standing::undone)
    return base::error_of(Code::bad_argument, "cursor: expected a position of this book's history");
  if (request.kind == HistoryKind::oldest_first)
    records.first = std::max(records.first, cursor.lsn() + 1);
  else if (cursor.lsn() != 0)
    records.last = std::min(records.last, cursor.lsn() - 1);
  if (request.from_ms != HistoryRequest::kNoTime) {
    const auto cut = past.find_cut(request.from_ms);
    if (!cut) return cut.error();
    records.first = std::max(records.first, *cut + 1);
  }
  if (request.to_ms != HistoryRequest::kNoTime) {
    const auto cut = past.find_cut(request.to_ms);
    if (!cut) return cut.error();
    records.last = std::min(records.last, *cut);
  }
  return records;
}

Result<HistoryReply> answer_page(Past& past, const HistoryRequest& request,
                                 const std::function<bool()>& must_stop) {
  if (request.account >= past.timeline().core().tables.account_count())
    return Code::account_missing;
  if (request.kind == HistoryKind::held) {
    const Account account{static_cast<uint32_t>(request.account), 0};
    if (request.position.lsn() > past.end().lsn()) return Code::past_missing;
    const auto then = past.read_balances({&account, 1}, request.position.lsn());
    if (!then) return then.error();
    return HistoryReply{
        {then->accounts.empty() ? 0 : static_cast<uint64_t>(then->accounts[0].held)}};
  }
  if (request.count_max == 0 || request.count_max > kStatementLinesMax)
    return base::bad_argument("count_max: expected 1 to " + std::to_string(kStatementLinesMax));
  const auto records = find_page_records(past, request);
  if (!records) return records.error();
  auto page = read_account_page(past.timeline(),
                                {.account = {static_cast<uint32_t>(request.account), 0},
                                 .records = *records,
                                 .is_newest_first = request.kind == HistoryKind::newest_first,
                                 .lines_max = request.count_max,
                                 .must_stop = must_stop});
  if (!page) return page.error();
  return HistoryReply{std::move(page->records), page->next, past.end()};
}

Error name_last_gap(Past& past, Error error) {
  const std::vector<Gap> gaps = past.list_gaps();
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
  if (request.book != api::BookMark::of(*catalog->core())) return Code::book_moved;
  if (request.kind < HistoryKind::payment || request.kind > HistoryKind::held)
    return base::bad_argument("kind: expected 1 to 5");
  const bool is_payment = request.kind == HistoryKind::payment;
  const bool needs_tail = !is_payment || request.position == Position{};
  auto timeline = std::make_unique<Timeline>(catalog);
  const auto opened =
      timeline->open(needs_tail ? Timeline::Tail::awaited : Timeline::Tail::omitted);
  if (!opened) return opened.error();
  Past past(BookAccess::wrap(catalog->core()), std::move(timeline));
  auto reply = (is_payment ? answer_payment : answer_page)(past, request, must_stop);
  if (reply || reply.error().code != Code::past_missing) return reply;
  return name_last_gap(past, reply.error());
}

}  // namespace casbook::past
