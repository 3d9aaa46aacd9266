// CASBOOK.FINDPAYMENT, .SEARCH, .MOVEMENTS and .BALANCESAT. They read the history in a job.
#include "book/ids/retry_id.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "gateway/history/cross_group_reads.h"
#include "gateway/history/payment_reply.h"
#include "gateway/payments/group_search.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/visibility.h"
#include "service/execute/payment_views.h"
#include "service/history/history_query.h"
#include "service/history/payment_finder.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kRecordsInSearchPageMax = 65536;  // other searches wait meanwhile

void write_readable_guards(Call& call, const service::PaymentReport& report) {
  std::vector<size_t> shown;
  for (size_t i = 0; i < report.lease_names.size(); ++i)
    if (call.user().has_over_lease(Right::read, report.lease_names[i].value_or("")))
      shown.push_back(i);
  call.reply.array(shown.size());
  for (const size_t i : shown) {
    call.reply.array(2).text(report.lease_names[i].value_or(""));
    call.reply.position(report.found.guards[i].token);
  }
}

Result<void> take_recent(Query& into, Words) {
  into.is_recent = true;
  return {};
}

Result<void> run_find_payment(Call& call) {
  static constexpr auto kOptions = level_options_and(kPositionOption<Query>, kAccountOption<Query>,
                                                     Option<Query>{"recent", 0, take_recent});
  PaymentId id;
  if (auto parsed = parse_id("payment id", call.words[1], id); !parsed) return parsed;
  Query query{call};
  const auto allowed = call.user().expect(Right::read);
  if (auto begun = begin_reading_here(query, 2, kOptions, allowed); !begun) return begun;
  if (query.is_recent && query.position)
    return base::bad_argument("RECENT, POSITION: expected at most one of them");
  Service& service = call.service;
  // A search of the whole history must not delay the lookups of refunds.
  JobQueue& brief_jobs = slots_of(service) ? service.peer_jobs : service.journal_jobs;
  JobQueue& queue = query.is_recent ? brief_jobs : service.search_jobs;
  api::PaymentSelector selector{id, query.position == Position{} ? std::nullopt : query.position,
                                query.is_recent};
  if (query.account) selector.slot = slot_of(*query.account);
  const auto search = [book = call.file->share_book(), groups = GroupSearch(call), selector] {
    return report_in_group(groups, *book, selector);
  };
  const auto whole = call.offload(queue, std::to_string(service.file_number), search);
  if (!whole) return whole.error();
  const api::FoundPayment& found = whole->report.found;
  if (!whole->is_readable_in(call)) return call.user().lacks(Right::read);
  call.reply.map(4 + whole->slot_of_id.has_value());
  if (whole->slot_of_id) call.reply.text("slot").integer(*whole->slot_of_id);
  call.reply.text("found");
  if (auto written = write_payment_details(call, found.payment, whole->find_past()); !written)
    return written;
  call.reply.text("record_missing")
      .text(found.record_error ? found.record_error->message() : "")
      .text("refunded");
  auto view = view_payment(call, found.payment, whole->find_past());
  if (!view) return view.error();
  service::add_refunded(whole->report.refunded, *view);
  whole->report.refunded ? write_refunded(call.reply, *view) : void(call.reply.nil());
  call.reply.text("leases");
  write_readable_guards(call, whole->report);
  return {};
}

using PageBounds = service::PeriodBounds;  // with what is left of the period after the page

// A request for one page. A cursor is "AFTER:UNTIL", so the period is found only once.
struct PastRequest {
  std::string book;
  std::string directory;
  std::optional<int64_t> from_ms;
  std::optional<int64_t> to_ms;
  uint32_t count = 0;
  std::optional<history::Period> rest{};

  Result<PageBounds> find_bounds(history::BookHistory& history) const {
    return rest ? PageBounds{*rest} : service::find_period(history, {from_ms, to_ms});
  }
};

Result<PastRequest> make_past_request(const Query& query) {
  const GatewayConfig& config = query.call.service.config;
  PastRequest request{config.book, config.directory, query.from_ms, query.to_ms, query.count};
  if (query.from_ms && query.to_ms && *query.to_ms <= *query.from_ms)
    return base::bad_argument("TO: expected a later time than FROM");
  const std::string_view cursor = query.text_cursor.value_or("");
  if (cursor.empty()) return request;
  const size_t colon = cursor.find(':');
  const auto after = parse_integer<uint64_t>(cursor.substr(0, colon));
  const auto until = parse_integer<uint64_t>(cursor.substr(colon + 1));
  if (!after || !until || *after >= *until || Position{*until}.term() != 0)
    return bad_word("CURSOR", "the field next of an earlier reply", cursor);
  request.rest = {*after, *until};
  return request;
}

void write_bounds(Reply& reply, const PageBounds& bounds, uint32_t more) {
  const auto [after, until] = bounds.period;
  reply.map(3 + more).text("next");
  reply.text(after < until ? std::to_string(after) + ":" + std::to_string(until) : "");
  reply.text("gaps").text(bounds.gaps);
  reply.text("durable_end").position(bounds.durable_end);
}

struct SearchPage {
  PageBounds bounds;
  std::vector<PaymentInfo> payments{};
  std::vector<PaymentInfo> refusals{};  // An export names them in the rows of their retries.
};

struct SearchJob {
  PastRequest request;
  std::shared_ptr<const api::Core> core;
  std::shared_ptr<const User> user;
  service::PaymentSearch wanted;

  Result<SearchPage> operator()() const {
    auto history = history::BookHistory::open(request.book, request.directory);
    if (!history) return history.error();
    const auto bounds = request.find_bounds(*history);
    if (!bounds) return bounds.error();
    const history::Period period = bounds->period;
    SearchPage page{*bounds};
    page.bounds.period.after = period.until;
    uint64_t records = 0;
    const auto take = [&](const LogRecord& record) {
      for (const PaymentInfo& payment : api::payments_of(record))
        if ((wanted.takes(payment) || book::may_be_retried(payment)) &&
            may_read_payment(*core, *user, payment))
          (payment.executed ? page.payments : page.refusals).push_back(payment);
      if (std::max(page.payments.size(), page.refusals.size()) < request.count &&
          ++records < kRecordsInSearchPageMax)
        return true;
      page.bounds.period.after = record.position.lsn();
      return false;
    };
    if (auto read = wanted.read(*history, period, take); !read) return read.error();
    return page;
  }
};

Result<void> take_searched_id(Query& into, Words values) {
  return parse_id("ID", values[0], into.payment.emplace());
}

Result<void> run_search(Call& call) {
  static constexpr auto kOptions =
      level_options_and(kFromOption, kToOption, kTextCursorOption, kCountOption,
                        kAccountOption<Query>, Option<Query>{"id", 1, take_searched_id});
  Query query{call};
  const auto allowed = call.user().expect(Right::read);
  if (auto begun = begin_reading_here(query, 1, kOptions, allowed); !begun) return begun;
  const auto request = make_past_request(query);
  if (!request) return request.error();
  SearchJob search{*request, call.file->share_core(), call.client.user, {query.payment}};
  if (query.account) {
    const auto account = find_account(call, *query.account, Right::read);
    if (!account) return account.error();
    search.wanted.account = account->account;
  }
  const auto page =
      call.offload(call.service.search_jobs, std::to_string(call.service.file_number), search);
  if (!page) return page.error();
  write_bounds(call.reply, page->bounds, 2);
  call.reply.text("refusals");
  if (auto written = write_payment_details(call, page->refusals); !written) return written;
  call.reply.text("payments");
  return write_payment_details(call, page->payments);
}

struct MovementPage {
  PageBounds bounds;
  AccountBalance opening;
  std::vector<history::Movement> movements{};
};

Result<MovementPage> read_movement_page(const PastRequest& request, Account account) {
  auto history = history::BookHistory::open(request.book, request.directory);
  if (!history) return history.error();
  const auto bounds = request.find_bounds(*history);
  if (!bounds) return bounds.error();
  const auto opening = service::read_opening(*history, account, bounds->period);
  if (!opening) return opening.error();
  MovementPage page{*bounds, *opening};
  page.bounds.period.after = bounds->period.until;
  const auto read =
      history->read_movements(page.opening, bounds->period, [&](const history::Movement& movement) {
        page.movements.push_back(movement);
        if (page.movements.size() < request.count) return true;
        page.bounds.period.after = movement.record.position.lsn();
        return false;
      });
  if (!read) return service::explain_past(*history, read.error());
  return page;
}

Result<void> write_movement(Call& call, const history::Movement& movement, uint32_t scale) {
  const LogRecord& record = movement.record;
  std::vector<PaymentInfo> payments;
  for (const PaymentInfo& payment : api::payments_of(record))
    if (may_read_payment(call, payment)) payments.push_back(payment);
  Reply& reply = call.reply.map(6).text("record").text(record_kind_name(record.kind));
  reply.text("position").position(record.position);
  reply.text("time_ms").integer(record.time_ms);
  reply.text("available").text(format_amount(movement.after.available, scale));
  reply.text("held").text(format_amount(movement.after.held, scale));
  reply.text("payments");
  return write_payment_details(call, payments);
}

Result<void> run_movements(Call& call) {
  static constexpr auto kOptions =
      level_options_and(kFromOption, kToOption, kTextCursorOption, kCountOption);
  Query query{call};
  const auto account = begin_reading_account(query, kOptions);
  if (!account) return account.error();
  if (may_have_moved(call, *account)) return write_group_movements(query, *account);
  const auto request = make_past_request(query);
  if (!request) return request.error();
  const auto page = call.offload(
      call.service.search_jobs, std::to_string(call.service.file_number),
      [asked = *request, of = account->account] { return read_movement_page(asked, of); });
  if (!page) return page.error();
  write_bounds(call.reply, page->bounds, 3);
  call.reply.text("available").text(format_amount(page->opening.available, account->scale));
  call.reply.text("held").text(format_amount(page->opening.held, account->scale));
  call.reply.text("movements").array(page->movements.size());
  for (const history::Movement& movement : page->movements)
    if (auto written = write_movement(call, movement, account->scale); !written) return written;
  return {};
}

// Omits the accounts that were opened later.
Result<void> run_balances_at(Call& call) {
  const auto ids = parse_id_list<AccountId>("account", call.words[1]);
  if (!ids) return ids.error();
  if (ids->empty() || (ids->size() > 1 && slots_of(call.service)))
    return base::bad_argument(
        "accounts: expected at least one, and no more in a sharded deployment");
  // Any number is taken, so that the command gets the same refusal as from a local book.
  constexpr Option<Query> kAnyPosition{"position", 1, [](Query& into, Words values) {
                                         return parse_within("POSITION", values[0], 0, UINT64_MAX,
                                                             into.position.emplace().value);
                                       }};
  Query query{.call = call, .account = ids->front()};
  if (auto begun = begin_reading(query, level_options_and(kToOption, kAnyPosition)); !begun)
    return begun;
  if (query.to_ms.has_value() == query.position.has_value())
    return base::bad_argument("TO, POSITION: expected one of them");
  std::vector<Account> accounts;
  for (const AccountId& id : *ids) {
    const auto account = find_account(call, id, Right::read);
    if (!account) return account.error();
    if (query.to_ms && may_have_moved(call, *account)) return write_group_balance(query, *account);
    accounts.push_back(account->account);
  }
  const service::RequestedMoment at{query.position.value_or(Position{}), query.to_ms};
  const auto read = [&config = call.service.config, accounts, at, slot = call.slot] {
    return read_past_balances(config.book, config.directory, accounts, at, slot.has_value());
  };
  const auto then =
      call.offload(call.service.search_jobs, std::to_string(call.service.file_number), read);
  if (!then) return then.error();
  Reply& reply = call.reply.map(2).text("position").position(then->position);
  reply.text("balances").array(then->accounts.size());
  for (const AccountBalance& one : then->accounts) {
    const auto account = call.file->core().accounts.info(one.account);
    if (!account) return account.error();
    reply.array(3).text(account->id.value.text());
    for (const Amount amount : {one.available, one.held})
      reply.text(format_amount(amount, account->scale));
  }
  return {};
}

constexpr Command kSearchCommands[] = {
    {"casbook.findpayment", -2, run_find_payment},
    {"casbook.balancesat", -4, run_balances_at},
    {"casbook.search", -1, run_search},
    {"casbook.movements", -2, run_movements, 0, kOneKey},
};

}  // namespace

Commands search_commands() { return kSearchCommands; }

}  // namespace casbook::gateway
