// CASBOOK.HOLDINFO, .HOLDS and .ALLHOLDS.
#include "book/pay/money_rules.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/query.h"
#include "gateway/payments/lookups.h"
#include "service/requests/hold_page.h"
#include "service/requests/validation.h"

namespace casbook::gateway {

namespace {

void write_hold(Reply& reply, const client::HoldView& hold, uint32_t more = 0) {
  reply.map(12 + more);
  reply.text("id").text(hold.id);
  reply.text("state").text(hold_state_name(hold.state));
  reply.text("account").text(hold.account);
  reply.text("ledger").text(hold.ledger);
  reply.text("amount").text(format_amount(hold.amount, hold.scale));
  reply.text("captured").text(format_amount(hold.captured, hold.scale));
  reply.text("code").integer(hold.code);
  reply.text("position").position(hold.placed);
  reply.text("time_ms").integer(hold.placed_ms);
  reply.text("ended_ms").integer(hold.ended_ms);
  reply.text("ttl_ms").integer(hold.remaining ? hold.remaining->count() : -1);
  reply.text("ended_position").position(hold.ended);
}

Result<void> take_here(Query& into, Words) {
  into.is_here = true;
  return {};
}

Result<void> run_hold_info(Call& call) {
  static constexpr auto kOptions =
      read_options_and(kAccountOption<Query>, Option<Query>{"here", 0, take_here});
  Query query{call};
  PaymentId id;
  if (auto parsed = parse_id("hold", call.words[1], id); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kOptions, query); !parsed) return parsed;
  const auto hold = read(query, client::ReadHold{std::string(call.words[1]), query.payer()});
  if (!hold) return hold.error();
  // The hash would let another user try out the indexes of accounts.
  const bool shows_content = query.is_here && call.user().has_everywhere(Right::read);
  write_hold(call.reply, *hold, shows_content);
  if (!shows_content) return {};
  const api::Core& core = call.file->core();
  const auto cell = book::HoldTable(core.store, core.tables).recall_hold(id, call.slot);
  if (!cell) return cell.error();
  return answered(
      call.reply.text("content").text(std::to_string(book::answer_of_hold(*cell).content)));
}

// Reads all open holds of the account or the book, so it runs as a job.
Result<service::HoldPage> read_hold_page(const Book& book, const User& user,
                                         std::optional<Account> account, Position after,
                                         uint32_t count) {
  auto holds = book.holds(account);
  if (!holds) return holds.error();
  // Writing the reply fails for an account that cannot be read.
  if (!account && !user.has_everywhere(Right::read))
    std::erase_if(*holds, [&](const HoldInfo& hold) {
      const auto info = book.account_info(hold.account);
      return info && !user.has_over_account(Right::read, info->ledger, info->id);
    });
  return service::cut_hold_page(std::move(*holds), after, count);
}

Result<void> answer_hold_page(const Query& query, std::optional<Account> of) {
  Call& call = query.call;
  const auto page = call.offload(call.service.ring_jobs, std::to_string(call.service.file_number),
                                 [book = call.file->share_book(), user = call.client.user, of,
                                  after = query.since.value_or(Position{}), count = query.count] {
                                   return read_hold_page(*book, *user, of, after, count);
                                 });
  if (!page) return page.error();
  call.reply.map(2).text("next").position(page->next).text("holds").array(page->holds.size());
  for (const HoldInfo& hold : page->holds) {
    const auto account = check_account(call, hold.account, Right::read);
    if (!account) return account.error();
    write_hold(call.reply, service::view_hold(hold, *account));
  }
  return {};
}

Result<void> run_holds(Call& call) {
  static constexpr auto kOptions = read_options_and(kCursorOption, kCountOption);
  Query query{call};
  if (auto parsed = parse_account_query(query, kOptions); !parsed) return parsed;
  const std::string cursor = service::format_page_cursor(query.since.value_or(Position{}));
  const auto page = read(query, client::ListHolds{std::string(call.words[1]), cursor, query.count});
  if (!page) return page.error();
  call.reply.map(2).text("next").position(client::checked_cursor(page->next));
  call.reply.text("holds").array(page->holds.size());
  for (const client::HoldView& hold : page->holds) write_hold(call.reply, hold);
  return {};
}

Result<void> run_all_holds(Call& call) {
  static constexpr auto kOptions = level_options_and(kCursorOption, kCountOption);
  Query query{call};
  const auto allowed = call.user().expect(Right::read);
  if (auto begun = begin_reading_here(query, 1, kOptions, allowed); !begun) return begun;
  return answer_hold_page(query, {});
}

constexpr Command kHoldReadingCommands[] = {
    {"casbook.holdinfo", -2, run_hold_info, 0, kOneKey},
    {"casbook.holds", -2, run_holds, 0, kOneKey},
    {"casbook.allholds", -1, run_all_holds},
};

}  // namespace

Result<client::HoldView> read(Query& query, const client::ReadHold& request) {
  query.set_payer(request.payer);
  if (auto entered = enter_reading(query); !entered) return entered.error();
  // Only a route names the slot here. An ID of another slot's payer must not redirect the request.
  auto hold = service::execute(client::ReadHold{request.id}, reading_of(query.call));
  if (!hold && hold.error().code == Code::slot_moved && check_route(query.call))
    return book::hold_missing(client::checked_payment(request.id));
  return hold;
}

Result<client::HoldList> read(Query& query, const client::ListHolds& request) {
  query.account = client::checked_account(request.account);
  if (auto entered = enter_reading(query); !entered) return entered.error();
  auto page = execute_as_job(query.call, query.call.service.ring_jobs, request);
  if (!page) return doubt_absence(query, page.error());
  return page;
}

Commands hold_reading_commands() { return kHoldReadingCommands; }

}  // namespace casbook::gateway
