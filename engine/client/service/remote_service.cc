#include "client/service/remote_service.h"

#include <strings.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/limits.h"
#include "base/quote.h"
#include "book/accounts/slot_check.h"
#include "book/posting_sums.h"
#include "service/requests/validation.h"

namespace casbook::client {

namespace {

constexpr const char* kPageCount = "1000";
constexpr uint32_t kListingTriesMax = 10;  // a ring that turns over meanwhile overruns a listing
// A page of accounts costs about as much as this many single lookups.
constexpr uint64_t kLookupsPerPageAhead = 64;

LeaseInfo read_lease(const ReplyPart& reply) {
  LeaseInfo lease{.name = reply["name"].text(),
                  .lease = {.token = reply["token"].position()},
                  .owner_id = reply["owner_id"].number(),
                  .detached = reply["detached"].flag(),
                  .owner_alive = reply["owner_alive"].flag(),
                  .pid = reply["pid"].integer(),
                  .count = reply["count"].count(),
                  .waiters = reply["waiters"].count(),
                  .remaining = std::chrono::nanoseconds(reply["remaining_ns"].integer(-INT64_MAX)),
                  .value = reply["value"].text(),
                  .since_ms = reply["since_ms"].time_ms(),
                  .until_ms = reply["until_ms"].time_ms(),
                  .shared = reply["shared"].flag(),
                  .revoking = reply["revoking"].flag(),
                  .permits = reply["permits"].count()};
  for (const ReplyPart& waiter : reply["line"].items())
    lease.line.push_back({waiter["pid"].integer(), waiter["owner_id"].number(),
                          waiter["permits"].count(),
                          std::chrono::nanoseconds(waiter["waited_ns"].integer(-INT64_MAX))});
  return lease;
}

std::vector<Setting> read_setting_list(const ReplyPart& reply) {
  std::vector<Setting> settings;
  for (const ReplyPart& one : reply.items()) {
    settings.push_back({one["key"].text(), std::nullopt, one["position"].position(),
                        one["time_ms"].time_ms(), one["uid"].count()});
    if (!one["value"].is_nil()) settings.back().value = one["value"].text();
  }
  return settings;
}

}  // namespace

RemoteService::RemoteService(GatewayUrl url, service::Access access,
                             const service::LevelOptions& level,
                             std::optional<uint64_t> expected_book)
    : client_(
          std::move(url), level.timeout, access == service::Access::write, expected_book,
          access == service::Access::read && !level.is_deferred ? level.named() : Level::memory),
      level_(level) {}

Result<std::shared_ptr<RemoteService>> RemoteService::open(const std::string& url,
                                                           service::Access access,
                                                           const service::LevelOptions& level,
                                                           std::optional<uint64_t> expected_book) {
  auto parsed = parse_gateway_url(url);
  if (!parsed) return parsed.error();
  std::shared_ptr<RemoteService> book(
      new RemoteService(std::move(*parsed), access, level, expected_book));
  if (auto opened = book->client_.open(); !opened) return opened.error();
  book->facts_ = *book->client_.router().facts();
  book->reached_level_ = level_name(level.named().value_or(book->facts_.best_level));
  for (const auto& [name, scale] : book->facts_.scales)
    book->ledgers_.push_back(book->directory_.add_ledger(name, scale));
  // A search has a long timeout of its own, and would spend it waiting for the level.
  if (access == service::Access::read && !level.is_deferred && !level.is_memory &&
      !book->is_sharded())
    if (auto reached = book->await_reads(); !reached) return reached.error();
  return book;
}

bool RemoteService::has_been_replaced() {
  const auto facts =
      read_answer<BookFacts>(client_.send({service::encode_link_request(service::DescribeBook{})}));
  return facts ? facts->book != client_.router().book() : client_.router().has_met_other_book();
}

Result<void> RemoteService::await_reads() {
  const auto reply = client_.send({.bytes = service::encode_link_request(service::DescribeBook{}),
                                   .level = service::ask_for(level_.named())});
  return reply ? Result<void>() : reply.error();
}

Result<void> RemoteService::refuse_if_sharded(const char* what) const {
  if (!is_sharded()) return {};
  return base::bad_argument(std::string(what) +
                            " does not work with the URL of a sharded deployment. Run it on a host "
                            "of each group");
}

std::vector<Result<RespValue>> RemoteService::ask_groups(const TextRequest& request) {
  CASBOOK_ASSERT(!request.slot && !request.is_change);
  std::vector<TextRequest> requests(client_.router().group_count(), request);
  for (size_t i = 0; i < requests.size(); ++i) requests[i].group = i;
  return client_.call_all(requests);
}

Error RemoteService::refuse_shared_id(const std::string& id) {
  return book::refuse_shared_id(*PaymentId::parse(id));
}

std::vector<std::string> RemoteService::join_lists(std::span<const std::string> items) const {
  constexpr size_t kListLinesMax = 2048;
  std::vector<std::string> lists;
  size_t lines = kListLinesMax;
  for (const std::string& item : items) {
    if (lines == kListLinesMax ||
        lists.back().size() + item.size() > facts_.request_bytes_max / 2) {
      lists.emplace_back();
      lines = 0;
    }
    lists.back().append(lines++ == 0 ? "" : "\n").append(item);
  }
  return lists;
}

service::Names RemoteService::names() { return directory_.names(); }

Result<void> RemoteService::check_answered() const {
  return client_.failure() ? failure_ : client_.failure();
}

std::vector<LedgerInfo> RemoteService::ledgers() { return ledgers_; }

Result<LedgerInfo> RemoteService::find_ledger(std::string_view name) {
  const std::string wanted(name);
  std::string hint = reads_all() ? "" : " is not among the ledgers that this user may use";
  for (const LedgerInfo& ledger : ledgers_) {
    if (ledger.name == wanted) return ledger;
    if (strcasecmp(ledger.name.c_str(), wanted.c_str()) == 0)
      hint = ". Names are case-sensitive, and the book has " + base::quoted(ledger.name);
  }
  return base::error_of(Code::ledger_missing, "ledger " + base::quoted(name) + hint);
}

service::AccountReading RemoteService::remember_account(const ReplyPart& reply) {
  service::AccountReading reading = directory_.read_account(reply);
  const int64_t index = reply["index"].integer(reads_all() ? 0 : -1, UINT32_MAX - 1);
  known_accounts_[reading.info.account.index] = {reading, static_cast<uint32_t>(index)};
  return reading;
}

Result<service::AccountReading> RemoteService::read_account(const AccountId& id) {
  const auto reply = client_.call({{"CASBOOK.ACCOUNT", id.value.text()}, slot_of(id)});
  return note_failure(read_reply(reply, [&](ReplyPart account) {
    account.expect(account["id"].id<AccountId>() == id);
    return remember_account(account);
  }));
}

// A file may name more accounts than is bearable with a round trip for each.
void RemoteService::read_ahead() {
  if (is_sharded() || !read_ahead_cursor_ || ++account_lookups_ % kLookupsPerPageAhead != 0) return;
  const auto reply =
      client_.call({{"CASBOOK.ACCOUNTS", "CURSOR", *read_ahead_cursor_, "COUNT", kPageCount}});
  const auto next = note_failure(read_reply(reply, [this](ReplyPart page) {
    for (const ReplyPart& account : page["accounts"].items()) {
      const AccountInfo info = remember_account(account).info;
      found_accounts_.insert_or_assign(info.id.value.text(), info.account);
      found_accounts_.try_emplace(info.id.value.canonical().text(), info.account);
    }
    return page["next"].text();
  }));
  knows_all_accounts_ = reads_all() && next && next->empty();
  read_ahead_cursor_ = next && !next->empty() ? std::optional(*next) : std::nullopt;
}

Result<Account> RemoteService::find_account(const AccountId& id) {
  const std::string text = id.value.text();
  if (const auto known = found_accounts_.find(text); known != found_accounts_.end())
    return known->second;
  if (auto answered = check_answered(); !answered) return answered.error();
  if (knows_all_accounts_ && !found_accounts_.contains(id.value.canonical().text()))
    return base::error_of(Code::account_missing, "account " + base::quoted(text));
  const auto read = read_account(id);
  Result<Account> found = read ? Result(read->info.account) : read.error();
  if (read || service::is_missing_or_hidden(read.error()))
    found_accounts_.emplace(text, found);
  else if (failure_)
    failure_ = read.error();
  read_ahead();
  return found;
}

void RemoteService::forget_missing_accounts() {
  std::erase_if(found_accounts_, [](const auto& entry) { return !entry.second; });
  if (std::exchange(knows_all_accounts_, false)) read_ahead_cursor_ = "";
}

bool RemoteService::may_exist_unseen(const AccountId& id) {
  if (reads_all()) return false;
  const auto found = find_account(id);
  return !found && (found.error().code == Code::no_permission ||
                    found.error().reason == base::Reason::hidden_account);
}

// A hold or an original may name an account that find_account() has not read.
Result<service::AccountReading> RemoteService::recall_account(Account account) {
  const auto found =
      directory_.has(account) ? find_account(directory_.entry(account).id) : Code::account_missing;
  if (!found) return found.error();
  return known_accounts_.at(found->index).reading;
}

Result<uint64_t> RemoteService::find_hold_content(const PaymentId& id) {
  return read_reply(client_.call({{"CASBOOK.HOLDINFO", id.value.text(), "HERE"}}),
                    [](ReplyPart hold) { return hold["content"].number(); });
}

Payment RemoteService::with_book_handles(const Payment& payment) const {
  CASBOOK_ASSERT(reads_all() && payment.posting_count() <= kPaymentPostingsMax);
  auto postings = payment.postings();
  for (Posting& posting : postings)
    if (const auto known = known_accounts_.find(posting.account.index);
        known != known_accounts_.end())
      posting.account.index = known->second.book_index;
  return book::with_postings(payment, std::span(postings).first(payment.posting_count()));
}

Result<service::BalanceReading> RemoteService::read_balance(const AccountId& id,
                                                            const service::RequestedMoment& at) {
  const auto account = read_account(id);
  if (!account) return account.error();
  if (at.is_now()) return service::BalanceReading{account->info.account, account->balance};
  const auto then = service::only_balance_of(read_past_balances({&*account, 1}, at));
  return then ? Result(service::BalanceReading{account->info.account, *then}) : then.error();
}

Result<std::vector<service::AccountReading>> RemoteService::read_all_accounts(
    const service::AccountQuery& query) {
  std::vector<service::AccountReading> accounts;
  Position position;
  std::string cursor;
  do {
    const auto reply = client_.call({{"CASBOOK.ACCOUNTS", "CURSOR", cursor, "COUNT", kPageCount,
                                      "POSITION", std::to_string(position.value)}});
    const auto next = read_reply(reply, [&](ReplyPart page) {
      position = page["position"].position();
      for (const ReplyPart& one : page["accounts"].items()) {
        service::AccountReading account = directory_.read_account(one);
        account.balance.position = position;
        if (query.takes(account.info)) accounts.push_back(std::move(account));
      }
      page.expect(page["next"].text() != cursor || cursor.empty());
      return page["next"].text();
    });
    if (!next) return next.error();
    cursor = *next;
  } while (!cursor.empty());
  return accounts;
}

Result<void> RemoteService::list_accounts(const service::AccountQuery& query,
                                          const service::AccountSink& sink) {
  if (auto single = refuse_if_sharded("casbook account list"); !single) return single;
  auto accounts = read_all_accounts(query);
  for (uint32_t i = 1; i < kListingTriesMax && !accounts && accounts.error().code == Code::overrun;
       ++i)
    accounts = read_all_accounts(query);
  if (!accounts) return accounts.error();
  if (!query.at.is_now()) {
    const auto then = read_past_balances(*accounts, query.at);
    if (!then) return then.error();
    std::map<uint32_t, Balance> open;
    for (const AccountBalance& one : then->accounts)
      open[one.account.index] = {one.available, one.held, then->position};
    std::erase_if(*accounts,
                  [&](const auto& one) { return !open.contains(one.info.account.index); });
    for (auto& account : *accounts) account.balance = open[account.info.account.index];
  }
  sink.begin();
  for (const service::AccountReading& account : *accounts)
    if (!sink.add(account)) break;
  return {};
}

Result<HoldInfo> RemoteService::hold(const PaymentId& id) {
  const auto read = [&](ReplyPart hold) {
    hold.expect(hold["id"].id<PaymentId>() == id);
    return directory_.read_hold(hold);
  };
  if (const auto payer = is_sharded() ? find_payer(id) : std::nullopt)
    return note_failure(read_reply(
        client_.call({{"CASBOOK.HOLDINFO", id.value.text(), "ACCOUNT", payer->value.text()},
                      slot_of(*payer)}),
        read));
  return ask_owning_group({{"CASBOOK.HOLDINFO", id.value.text(), "HERE"}}, Code::hold_missing, read,
                          [this](const HoldInfo& hold) {
                            return Claim{slot_of(directory_.entry(hold.account).id), true,
                                         hold.placed_ms};
                          });
}

Result<std::vector<HoldInfo>> RemoteService::holds(std::optional<Account> account) {
  // The position of a cursor belongs to one group, which this client cannot name.
  if (auto single = refuse_if_sharded("casbook hold list"); !single) return single.error();
  std::vector<HoldInfo> holds;
  Position cursor;
  do {
    TextRequest request{{"CASBOOK.ALLHOLDS"}};
    if (account) request.words = {"CASBOOK.HOLDS", directory_.entry(*account).id.value.text()};
    request.words.insert(request.words.end(),
                         {"CURSOR", std::to_string(cursor.value), "COUNT", kPageCount});
    const auto next = read_reply(client_.call(request), [&](ReplyPart page) {
      for (const ReplyPart& hold : page["holds"].items())
        holds.push_back(directory_.read_hold(hold));
      return read_next_position(page, cursor);
    });
    if (!next) return next.error();
    cursor = *next;
  } while (cursor != Position{});
  return holds;
}

Result<std::vector<LeaseInfo>> RemoteService::leases() {
  if (auto single = refuse_if_sharded("casbook lease list"); !single) return single.error();
  std::vector<LeaseInfo> leases;
  for (bool has_more = true; has_more;) {
    const std::string cursor = leases.empty() ? "" : leases.back().name;
    const auto reply = client_.call({{"CASBOOK.LEASES", "CURSOR", cursor, "COUNT", kPageCount}});
    const auto more = read_reply(reply, [&](ReplyPart page) {
      for (const ReplyPart& lease : page.items()) leases.push_back(read_lease(lease));
      return !page.items().empty() && page.expect(leases.back().name > cursor);
    });
    if (!more) return more.error();
    has_more = *more;
  }
  return leases;
}

Result<Settings> RemoteService::settings() {
  if (auto single = refuse_if_sharded("casbook config"); !single) return single.error();
  return read_reply(client_.call({{"CASBOOK.SETTINGS", "DETAILS"}}), [](ReplyPart reply) {
    return Settings{reply["position"].position(), read_setting_list(reply["settings"]),
                    read_setting_list(reply["history"])};
  });
}

std::string RemoteService::level_word() const {
  return level_.named() ? level_name(*level_.named()) : "best";
}

// The reads that prepare a change do not wait for the disk, so each change names its level.
RequestPtr RemoteService::make_request(AnyRequest asked) const {
  auto request = std::make_shared<Request>(std::move(asked), level_.timeout, 0);
  request->command =
      std::make_unique<CommandExtras>(CommandExtras{.level = service::ask_for(level_.named())});
  return request;
}

std::vector<Result<void>> RemoteService::open_accounts(std::span<const AccountId> ids,
                                                       const AccountOptions& options) {
  constexpr size_t kOpeningsInPipeline = 1024;
  knows_all_accounts_ = false;
  std::vector<Result<void>> results;
  std::vector<RequestPtr> requests;
  for (const AccountId& id : ids) {
    requests.push_back(make_request(OpenAccount{id.value.text(), options.ledger,
                                                service::bounds_of(options.limits), options.code}));
    found_accounts_.erase(id.value.text());
    if (requests.size() < kOpeningsInPipeline && &id != &ids.back()) continue;
    for (const auto& reply : client_.run(std::exchange(requests, {})))
      results.push_back(reply ? Result<void>() : reply.error());
    if (!client_.failure()) break;
  }
  results.resize(ids.size(), client_.failure());
  return results;
}

Result<void> RemoteService::change(const AnyRequest& request,
                                   const service::AccountReading* before) {
  const std::string* const account = find_changed_account(request);
  Result<service::AccountReading> read = Code::account_missing;
  if (account) read = before ? *before : read_account(checked_account(*account));
  if (!read && !service::is_missing_or_hidden(read.error())) return read.error();
  const RequestPtr sent = make_request(request);
  // A user who may not read the account sends the change without a condition.
  if (read) {
    sent->unchanged_since = read->balance.position;
    sent->group = client_.router().identify_group(slot_of(read->info.id));
  }
  const auto reply = client_.run(sent);
  return reply ? Result<void>() : reply.error();
}

}  // namespace casbook::client
