#include "history/requests.h"

#include <cstring>

#include "api/payment_uses.h"
#include "commit/read.h"
#include "history/account_page.h"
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
  const bool has_position = request.position != Position{};
  const auto use = has_position
                       ? api::expect_use(past.fetch(request.position), *id, request.position)
                       : past.find_payment(*id, must_stop);
  if (!use) return use.error();
  HistoryReply reply;
  const uint64_t lsn = use->position.lsn();
  const auto read = past.timeline().read({lsn, lsn}, [&](const log::Record& record) {
    append_encoded(record, reply.records);
    return true;
  });
  if (!read) return read.error();
  return reply;
}

// No record before the account's opening or after its last change is needed, so a gap there does
// not matter.
Result<Range> find_page_records(Past& past, const HistoryRequest& request) {
  const api::Core& core = past.timeline().core();
  const Position opened{
      commit::peek_word(core.store, core.tables.profile(request.account), book::kOpenedMs).version};
  const Position changed{
      commit::peek_word(core.store, core.tables.account(request.account), book::kAvailable)
          .version};
  Range records{opened.lsn() + 1, std::min(changed.lsn(), past.end().lsn())};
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
  if (request.count_max == 0 || request.count_max > kStatementLinesMax)
    return base::bad_argument("count_max: expected 1 to " + std::to_string(kStatementLinesMax));
  const auto records = find_page_records(past, request);
  if (!records) return records.error();
  auto page = read_account_page(past.timeline(), past.open_index(),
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

Result<HistoryReply> answer_request(const std::string& book, const std::string& directory,
                                    const HistoryRequest& request,
                                    const std::function<bool()>& must_stop) {
  if (request.protocol != api::kHistoryProtocol)
    return base::error_of(Code::format_newer, "the library is newer than the daemon");
  auto past = Past::open(book, directory);
  if (!past) return past.error();
  if (request.book != api::BookMark::of(past->timeline().core())) return Code::book_moved;
  if (request.kind < HistoryKind::payment || request.kind > HistoryKind::newest_first)
    return base::bad_argument("kind: expected 1 to 3");
  auto reply = (request.kind == HistoryKind::payment ? answer_payment : answer_page)(*past, request,
                                                                                     must_stop);
  if (reply || reply.error().code != Code::past_missing) return reply;
  return name_last_gap(*past, reply.error());
}

}  // namespace casbook::past
