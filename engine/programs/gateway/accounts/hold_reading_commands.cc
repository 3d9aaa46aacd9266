// CASBOOK.HOLDINFO, .HOLDS and .ALLHOLDS.
#include "book/pay/money_rules.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "gateway/payments/lookups.h"
#include "service/requests/hold_page.h"

namespace casbook::gateway {

namespace {

void write_hold(Reply& reply, const HoldInfo& hold, const AccountInfo& account, uint32_t more = 0) {
  reply.map(12 + more);
  reply.text("id").text(hold.id.value.text());
  reply.text("state").text(hold_state_name(hold.state));
  reply.text("account").text(account.id.value.text());
  reply.text("ledger").text(account.ledger);
  reply.text("amount").text(format_amount(hold.amount, account.scale));
  reply.text("captured").text(format_amount(hold.captured, account.scale));
  reply.text("code").integer(hold.code);
  reply.text("position").position(hold.placed);
  reply.text("time_ms").integer(hold.placed_ms);
  reply.text("ended_ms").integer(hold.ended_ms);
  reply.text("ttl_ms").integer(hold.remaining ? std::max<int64_t>(hold.remaining->count(), 0) : -1);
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
  if (auto begun = begin_reading(query, kOptions); !begun) return begun;
  const auto hold = api::read_hold(call.file->book(), id, call.slot);
  // An ID of another slot's payer must not redirect the request.
  if (hold ? !is_of_slot(call, hold->account) : hold.error().code == Code::slot_moved)
    return check_route(call) ? book::hold_missing(id) : Error{.code = Code::slot_moved};
  if (!hold) return hold.error();
  const auto account = check_account(call, hold->account, Right::read);
  if (!account) return account.error();
  // The hash would let another user try out the indexes of accounts.
  const bool shows_content = query.is_here && call.user().has_everywhere(Right::read);
  write_hold(call.reply, *hold, *account, shows_content);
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
    write_hold(call.reply, hold, *account);
  }
  return {};
}

Result<void> run_holds(Call& call) {
  static constexpr auto kOptions = read_options_and(kCursorOption, kCountOption);
  Query query{call};
  const auto account = begin_reading_account(query, kOptions);
  return account ? answer_hold_page(query, account->account) : account.error();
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

Commands hold_reading_commands() { return kHoldReadingCommands; }

}  // namespace casbook::gateway
