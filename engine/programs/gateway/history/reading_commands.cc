// CASBOOK.BALANCE, .HISTORY, .PAYMENT and .WAIT; CASBOOK.LEVEL.
#include "api/book_impl.h"
#include "api/refusal.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/options.h"
#include "gateway/commands/query.h"
#include "gateway/history/cross_group_reads.h"
#include "gateway/history/payment_reply.h"
#include "gateway/payments/group_search.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/visibility.h"
#include "log/log_reader.h"
#include "log/terms.h"
#include "service/execute/payment_views.h"
#include "service/history/account_history.h"
#include "service/requests/validation.h"

namespace casbook::gateway {

namespace {

Result<void> take_since(Query& into, Words values) {
  return parse_position("SINCE", values[0], into.since);
}

Result<void> take_newest(Query& into, Words) {
  into.is_newest_first = true;
  return {};
}

Result<void> take_refunded(Query& into, Words) {
  into.wants_refunded = true;
  return {};
}

constexpr auto kHistoryOptions =
    read_options_and(Option<Query>{"since", 1, take_since}, kCountOption);
constexpr std::span<const Option<Query>> kWaitOptions{kReadOptions.data(), 3};
constexpr auto kStatementOptions =
    read_options_and(kCountOption, kFromOption, kToOption, kTextCursorOption,
                     Option<Query>{"newest", 0, take_newest});
constexpr auto kPaymentOptions = read_options_and(kAccountOption<Query>, kPositionOption<Query>,
                                                  Option<Query>{"refunded", 0, take_refunded});

Result<void> run_balance(Call& call) {
  Query query{call};
  const auto account = begin_reading_account(query, kReadOptions);
  if (!account) return account.error();
  // If the account has not changed since then, its current balance is the answer.
  const Position before = log::last_position(call.file->core().store);
  const auto balance = call.file->book().balance(account->account);
  if (!balance) return balance.error();
  const bool is_confirmed = call.needs_confirmation || call.is_forwarded;
  const auto staleness = is_confirmed ? std::nullopt : call.file->book().staleness();
  Reply& reply = call.reply.map(4 + call.slot.has_value() + staleness.has_value());
  if (call.slot) reply.text("group").integer(slots_of(call.service)->own_group());
  reply.text("available").text(format_amount(balance->available, account->scale));
  reply.text("held").text(format_amount(balance->held, account->scale));
  reply.text("ledger").text(account->ledger);
  reply.text("position").position(std::max(before, balance->position));
  if (staleness) reply.text("stale_ms").integer(staleness->count());
  return {};
}

// May read the disk, so it runs as a job. The reply has no place for a warning, so a gap fails.
Result<std::vector<HistoryLine>> read_history_page(const Book& book, Account account,
                                                   Position since, uint32_t count) {
  const auto is_undone = [core = BookAccess::core_of(book)](Position position) {
    return log::standing_of(core->store, position) == log::Standing::undone;
  };
  if (since.value != 0) {
    const auto reader = book.read_log(since, Level::memory);
    if (!reader && reader.error().code != Code::overrun) return reader.error();
    if (is_undone(since)) return Code::undone;
  }
  auto history = service::read_account_history(book, account, {since.value + 1}, count);
  if (!history) return history.error();
  if (history->gaps.empty()) return std::move(history->lines);
  Position next = Position::of(book.position().term(), history->gaps.back().last);
  while (next.term() > 1 && is_undone(next)) next = Position::of(next.term() - 1, next.lsn());
  return base::error_of(Code::overrun, service::describe_omissions(*history) +
                                           ". For later ones, use SINCE " +
                                           std::to_string(next.value));
}

Result<void> run_history(Call& call) {
  Query query{call};
  const auto account = begin_reading_account(query, kHistoryOptions);
  if (!account) return account.error();
  const auto lines =
      call.offload(call.service.journal_jobs, std::to_string(call.service.file_number),
                   [book = call.file->share_book(), of = account->account,
                    since = query.since.value_or(Position{}),
                    count = query.count] { return read_history_page(*book, of, since, count); });
  auto payments =
      lines ? service::view_lines(call.file->core(), account->account, *lines) : lines.error();
  if (!payments) return payments.error();
  write_payments(call.reply, std::move(*payments), PaymentForm::line);
  return {};
}

Result<void> run_statement(Call& call) {
  Query query{call};
  if (auto parsed = parse_account_query(query, kStatementOptions); !parsed) return parsed;
  auto page = read(query, client::ReadStatement{std::string(call.words[1]),
                                                std::string(query.text_cursor.value_or("")),
                                                query.count, query.from_ms.value_or(0),
                                                query.to_ms.value_or(0), query.is_newest_first});
  if (!page) return page.error();
  call.reply.map(2).text("next").position(client::checked_cursor(page->next)).text("payments");
  write_payments(call.reply, std::move(page->payments), PaymentForm::line);
  return {};
}

// Asks other groups only for what this book lacks.
Result<GroupReport> complete_payment(const Query& query, const api::FoundPayment& found) {
  Call& call = query.call;
  service::PaymentReport report{found, {}, std::nullopt};
  const bool has_record = found.payment.record_held;
  if (has_record && query.wants_refunded) {
    const auto own = call.file->book().refunded(found.payment);
    if (own) return GroupReport{{found, {}, *own}};
    if (!call.slot && api::lacks_sums(own.error())) return GroupReport{report};
    if (own.error().code != Code::slot_moved) return own.error();
  } else if (has_record || !call.slot || slots_of(call.service)->state(*call.slot).epoch == 0) {
    return GroupReport{report};
  }
  return call.offload(
      call.service.peer_jobs, "complete " + std::to_string(found.payment.position.value),
      [groups = GroupSearch(call), report, slot = call.slot, wants_sums = query.wants_refunded] {
        return Result(complete_report(groups, report, slot, wants_sums));
      });
}

// If it `searches_history`, it also finds an ID that a book outside a sharded deployment has lost.
Result<client::PaymentView> read_payment(Query& query, const PaymentId& id, bool searches_history) {
  Call& call = query.call;
  if (auto entered = enter_reading(query); !entered) return entered.error();
  const bool is_recent = !query.position && (!searches_history || call.slot);
  const auto found = find_payment(call, {id, query.position, is_recent});
  if (!found) return doubt_absence(query, found.error());
  const auto whole = complete_payment(query, *found);
  if (!whole) return whole.error();
  PaymentInfo payment = whole->report.found.payment;
  payment.position = found->payment.position;  // as a retry reports it
  // Without a record there are no postings to go by, only the slot.
  const bool is_own = !payment.record_held && call.slot && query.account &&
                      find_account(call, *query.account, Right::read);
  if (!is_own && !whole->is_readable_in(call)) return call.user().lacks(Right::read);
  auto view = view_payment(call, payment, whole->find_past());
  if (view) service::add_refunded(whole->report.refunded, *view);
  return view;
}

Result<void> run_payment(Call& call) {
  Query query{call};
  PaymentId id;
  if (auto parsed = parse_id("payment id", call.words[1], id); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kPaymentOptions, query); !parsed)
    return parsed;
  auto payment = read_payment(query, id, false);
  if (!payment) return payment.error();
  write_payment(call.reply, std::move(*payment),
                query.wants_refunded ? PaymentForm::with_refunded : PaymentForm::plain);
  return {};
}

// Defaults to the best level, even if the connection has selected a lower one.
Result<void> run_wait(Call& call) {
  Query query{call};
  call.wait_policy.level.reset();
  if (auto parsed = parse_position("position", call.words[1], query.after); !parsed) return parsed;
  if (query.after->value == 0)
    return bad_word("position", "the position of a receipt", call.words[1]);
  if (auto parsed = parse_options(call.words.subspan(2), kWaitOptions, query); !parsed)
    return parsed;
  if (slots_of(call.service)) {
    if (query.group == 0)
      return base::bad_argument(
          "the option GROUP is required in a sharded deployment. Give the group that the receipt "
          "names");
    call.group = query.group;
  }
  if (auto entered = call.enter_to_read(query.after); !entered) return entered;
  if (log::standing_of(call.file->core().store, *query.after) != log::Standing::held)
    return base::error_of(
        Code::outcome_unknown,
        "the position is more than 64 terms old, so this host cannot tell whether it was undone");
  call.condition.lsn = query.after->lsn();
  return answered(call.reply.ok());
}

Result<void> run_level(Call& call) {
  Query query{call};
  if (auto parsed = parse_level(call.words[1], call.wait_policy); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kWaitOptions.first(1), query); !parsed)
    return parsed;
  call.client.wait_policy = call.wait_policy;
  return answered(call.reply.ok());
}

constexpr Command kReadingCommands[] = {
    {"casbook.balance", -2, run_balance, 0, kOneKey},
    {"casbook.history", -2, run_history, 0, kOneKey},
    {"casbook.statement", -2, run_statement, 0, kOneKey},
    {"casbook.payment", -2, run_payment, 0, kOneKey},
    {"casbook.wait", -2, run_wait, 0, kOneKey},
    {"casbook.level", -2, run_level},
};

}  // namespace

Result<client::PaymentView> read(Query& query, const client::FindPayment& request) {
  query.set_payer(request.payer);
  query.wants_refunded = true;
  return read_payment(query, client::checked_payment(request.id), true);
}

Result<client::PaymentPage> read(Query& query, const client::ReadStatement& request) {
  Call& call = query.call;
  query.account = client::checked_account(request.account);
  if (auto entered = enter_reading(query); !entered) return entered.error();
  const auto account = find_account(call, *query.account, Right::read);
  if (!account) return doubt_absence(query, account.error());
  if (may_have_moved(call, *account)) {
    if (request.from_ms != 0) query.from_ms = request.from_ms;
    if (request.to_ms != 0) query.to_ms = request.to_ms;
    query.text_cursor = request.cursor;
    query.count = request.count;
    query.is_newest_first = request.newest_first;
    return read_group_statement(query, *account);
  }
  if (query.text_cursor)
    if (auto parsed = parse_position("CURSOR", *query.text_cursor, query.since); !parsed)
      return parsed.error();
  // In the journal's queue, it would delay old refunds and the payments behind them.
  return execute_as_job(call, call.service.statement_jobs, request);
}

Commands reading_commands() { return kReadingCommands; }

}  // namespace casbook::gateway
