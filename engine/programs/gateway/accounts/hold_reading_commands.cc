// CASBOOK.HOLDINFO and .HOLDS.
#include "book/pay/money_rules.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/query.h"
#include "gateway/payments/lookups.h"
#include "service/requests/validation.h"

namespace casbook::gateway {

namespace {

void write_hold(Reply& reply, const client::HoldView& hold) {
  reply.map(12);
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

Result<void> run_hold_info(Call& call) {
  static constexpr auto kOptions = read_options_and(kAccountOption<Query>);
  Query query{call};
  PaymentId id;
  if (auto parsed = parse_id("hold", call.words[1], id); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kOptions, query); !parsed) return parsed;
  const auto hold = read(query, client::ReadHold{std::string(call.words[1]), query.payer()});
  if (!hold) return hold.error();
  write_hold(call.reply, *hold);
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

constexpr Command kHoldReadingCommands[] = {
    {"casbook.holdinfo", -2, run_hold_info, 0, kOneKey},
    {"casbook.holds", -2, run_holds, 0, kOneKey},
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
