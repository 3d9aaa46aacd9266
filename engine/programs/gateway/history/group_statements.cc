// Statements and past balances in a sharded deployment, from all groups that have had the account.
#include "gateway/history/cross_group_reads.h"

#include "gateway/history/payment_reply.h"
#include "gateway/payments/group_search.h"
#include "protocol/statement_search.h"
#include "service/execute/payment_views.h"
#include "service/execute/reads.h"
#include "service/history/history_query.h"

namespace casbook::gateway {

namespace {

// A cursor has the form of a position. Its term is one of the last ones, and encodes the group and
// the low bits of the real term.
constexpr uint64_t kCursorTerm = kTermMax + 1 - kGroupsMax * sharding::GroupCursor::kTerms;

Position pack_group_cursor(const sharding::GroupCursor& cursor) {
  if (cursor.group == 0) return {};
  return Position::of(kCursorTerm + *cursor.term * kGroupsMax + cursor.group - 1, cursor.lsn);
}

// It also takes an ordinary position together with GROUP.
Result<sharding::GroupCursor> parse_group_cursor(const Query& query) {
  const std::string_view text = query.text_cursor.value_or("");
  if (text.empty() || text == "0") return sharding::GroupCursor{};
  const Position position{parse_integer<uint64_t>(text).value_or(0)};
  if (const uint64_t code = position.term() - kCursorTerm; position.term() >= kCursorTerm)
    return sharding::GroupCursor{static_cast<uint32_t>(code % kGroupsMax + 1), position.lsn(),
                                 code / kGroupsMax};
  if (position.term() != 0 && query.group != 0)
    return sharding::GroupCursor{query.group, position.lsn()};
  return bad_word("CURSOR", "the field next of an earlier reply, or a position together with GROUP",
                  text);
}

// Returns read(search), which runs as a job.
template <class Read>
auto search_intervals(Call& call, JobQueue& queue, const AccountInfo& account, Read read) {
  auto result = call.offload(queue, std::to_string(call.service.file_number),
                             [groups = GroupSearch(call), id = account.id.value, read] {
                               return groups.run([&](const auto& reader) {
                                 return read(sharding::StatementSearch(reader, id));
                               });
                             });
  if (!result && result.error().code == Code::slot_moving) call.client.job.reset();
  return result;
}

Result<sharding::GroupStatement> read_group_page(const Query& query, const AccountInfo& account,
                                                 bool wants_opening) {
  if (query.from_ms && query.to_ms && *query.to_ms <= *query.from_ms)
    return base::bad_argument("TO: expected a later time than FROM");
  const auto cursor = parse_group_cursor(query);
  if (!cursor) return cursor.error();
  const sharding::StatementQuery asked{query.from_ms, query.to_ms, query.is_newest_first,
                                       *cursor,       query.count, wants_opening};
  Service& service = query.call.service;
  return search_intervals(
      query.call, wants_opening ? service.search_jobs : service.statement_jobs, account,
      [asked](sharding::StatementSearch search) { return search.read_page(asked); });
}

}  // namespace

bool may_have_moved(const Call& call, const AccountInfo& account) {
  return call.slot && !call.file->core().tables.is_transit(account.account.index);
}

Result<client::PaymentPage> read_group_statement(const Query& query, const AccountInfo& account) {
  const auto found = read_group_page(query, account, false);
  if (!found) return found.error();
  client::PaymentPage page{.next = service::format_page_cursor(pack_group_cursor(found->next))};
  for (const auto& [past, line] : found->lines) {
    auto payment = view_payment(query.call, line.payment, &past);
    if (!payment) return payment.error();
    payment->effects.push_back(service::view_effect(account.id.value.text(), account.scale, line));
    page.payments.push_back(std::move(*payment));
  }
  return page;
}

// The cursor of the groups travels as `after_lsn`.
Result<service::MovementPage> read_group_movements(Call& call, const AccountInfo& account,
                                                   const service::ReadMovements& request) {
  if (auto checked = service::check_period(request.period); !checked) return checked.error();
  const std::string cursor = request.cursor ? std::to_string(request.cursor->after_lsn) : "";
  const Query query{.call = call,
                    .count = kStatementLinesMax,
                    .from_ms = request.period.from_ms,
                    .to_ms = request.period.to_ms,
                    .text_cursor = cursor};
  const auto found = read_group_page(query, account, true);
  if (!found) return found.error();
  if (found->is_behind_gap)
    return service::refuse_gap("a group that has had the account lacks earlier records");
  service::MovementPage page{
      service::view_account(account, {found->opening.available, found->opening.held})};
  if (found->next.group != 0)
    page.next = service::PeriodCursor{pack_group_cursor(found->next).value};
  const sharding::PastPayment* previous = nullptr;
  for (const auto& [past, line] : found->lines) {
    const bool is_of_same_commit =
        previous && previous->group == past.group && previous->position == past.position;
    if (!is_of_same_commit)
      page.items.push_back({.kind = past.linked ? RecordKind::linked_payments : RecordKind::payment,
                            .position = line.payment.position,
                            .time_ms = line.payment.time_ms,
                            .is_list = past.linked});
    if (!line.held_after) return Code::past_missing;
    service::AccountMovement& movement = page.items.back();
    movement.is_list |= is_of_same_commit;
    movement.available = line.available_after;
    movement.held = *line.held_after;
    movement.lines.push_back(make_describer(call, &past).describe(line));
    previous = &past;
  }
  return page;
}

Result<Balance> read_group_balance(Call& call, const AccountInfo& account, int64_t before_ms) {
  const auto then = search_intervals(call, call.service.search_jobs, account,
                                     [before_ms](sharding::StatementSearch search) {
                                       return search.read_balance_before(before_ms);
                                     });
  return then ? Result(Balance{then->available, then->held, {then->position}}) : then.error();
}

}  // namespace casbook::gateway
