// Statements and past balances in a sharded deployment, from all groups that have had the account.
#include "gateway/history/cross_group_reads.h"

#include "gateway/history/payment_reply.h"
#include "gateway/payments/group_search.h"
#include "protocol/statement_search.h"
#include "service/execute/payment_views.h"
#include "service/execute/reads.h"

namespace casbook::gateway {

namespace {

using GroupLines = std::span<const sharding::GroupStatement::Line>;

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

// Precondition: the lines belong to one commit.
Result<void> write_group_movement(Call& call, GroupLines lines, uint32_t scale) {
  const HistoryLine& last = lines.back().effect;
  if (!last.held_after) return Code::past_missing;
  const PaymentInfo& payment = last.payment;
  const RecordKind transfer = payment.linked ? RecordKind::linked_payments : RecordKind::payment;
  Reply& reply = call.reply.map(6).text("record");
  reply.text(payment.linked || book::is_transfer(payment.kind) ? record_kind_name(transfer)
                                                               : payment_kind_name(payment.kind));
  reply.text("position").position(payment.position);
  reply.text("time_ms").integer(payment.time_ms);
  reply.text("available").text(format_amount(last.available_after, scale));
  reply.text("held").text(format_amount(*last.held_after, scale));
  reply.text("payments").array(lines.size());
  for (const auto& [past, effect] : lines)
    if (auto written = write_payment_details(call, effect.payment, &past); !written) return written;
  return {};
}

std::vector<GroupLines> split_by_commit(GroupLines lines) {
  std::vector<GroupLines> commits;
  while (!lines.empty()) {
    const sharding::PastPayment& first = lines[0].payment;
    const auto next = std::ranges::find_if(lines, [&](const auto& line) {
      return line.payment.group != first.group || line.payment.position != first.position;
    });
    lines = lines.subspan(commits.emplace_back(lines.begin(), next).size());
  }
  return commits;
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

Result<void> write_group_movements(const Query& query, const AccountInfo& account) {
  const auto page = read_group_page(query, account, true);
  if (!page) return page.error();
  Reply& reply = query.call.reply.map(6).text("next");
  reply.text(page->next.group == 0 ? "" : std::to_string(pack_group_cursor(page->next).value));
  reply.text("gaps").text(
      page->is_behind_gap ? "a group that has had the account lacks earlier records" : "");
  reply.text("durable_end").position({});
  reply.text("available").text(format_amount(page->opening.available, account.scale));
  reply.text("held").text(format_amount(page->opening.held, account.scale));
  const std::vector<GroupLines> commits = split_by_commit(page->lines);
  reply.text("movements").array(commits.size());
  for (const GroupLines lines : commits)
    if (auto written = write_group_movement(query.call, lines, account.scale); !written)
      return written;
  return {};
}

Result<void> write_group_balance(const Query& query, const AccountInfo& account) {
  CASBOOK_ASSERT(query.to_ms);
  const auto then = search_intervals(query.call, query.call.service.search_jobs, account,
                                     [to_ms = *query.to_ms](sharding::StatementSearch search) {
                                       return search.read_balance_before(to_ms);
                                     });
  if (!then) return then.error();
  Reply& reply = query.call.reply.map(2).text("position").position({then->position});
  const bool was_open = account.opened_ms < *query.to_ms || then->available != 0 || then->held != 0;
  reply.text("balances").array(was_open);
  if (!was_open) return {};
  reply.array(3).text(account.id.value.text());
  for (const Amount amount : {then->available, then->held})
    reply.text(format_amount(amount, account.scale));
  return {};
}

}  // namespace casbook::gateway
