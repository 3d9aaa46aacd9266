#include "cli/local_book.h"

#include "api/forward/current_host.h"
#include "base/assert.h"
#include "cli/answers.h"
#include "cli/asked_to_write.h"

namespace casbook::cli {

namespace {

constexpr uint32_t kSnapshotTriesMax = 10;  // a ring that turns over meanwhile overruns a snapshot

Result<Balance> read_ring_balance(const Book& book, Account account, Position at) {
  if (at.value == 0) return book.balance(account);
  auto balances = book.balances({&account, 1}, at);
  if (!balances) return balances.error();
  return balances->front();
}

Result<Balance> only_balance_of(const Result<BookSnapshot>& then) {
  if (!then) return then.error();
  if (then->accounts.empty()) return Balance{.position = then->position};  // opened later
  return Balance{then->accounts[0].available, then->accounts[0].held, then->position};
}

}  // namespace

LocalBook::LocalBook(Book book, std::string name, Common common, const LevelOptions& level)
    : book_(std::move(book)), name_(std::move(name)), common_(std::move(common)), level_(level) {}

Result<std::shared_ptr<LocalBook>> LocalBook::open(const std::string& name, const Common& common,
                                                   Access access, const LevelOptions& level) {
  if (access == Access::read) {
    auto book = Book::observe(name, common.directory);
    if (!book) return book.error();
    return std::shared_ptr<LocalBook>(new LocalBook(std::move(*book), name, common, level));
  }
  auto writer = open_writer(name, common, level.timeout);
  if (!writer) return writer.error();
  std::shared_ptr<LocalBook> client(new LocalBook(std::move(writer->book), name, common, level));
  client->session_.emplace(std::move(writer->session));
  return client;
}

const Book* LocalBook::local() const { return &book_; }

Names LocalBook::names() { return Names(book_); }

std::vector<LedgerInfo> LocalBook::ledgers() { return book_.ledgers(); }

Result<LedgerInfo> LocalBook::find_ledger(std::string_view name) { return book_.find_ledger(name); }

Result<Account> LocalBook::find_account(const AccountId& id) {
  auto account = book_.find_account(id);
  if (!account && account.error().code != Code::account_missing && failure_)
    failure_ = account.error();
  return account;
}

bool LocalBook::may_exist_unseen(const AccountId& id) {
  const auto route = book_.route(id);
  return route && !route->is_here;
}

Result<AccountReading> LocalBook::read_account(const AccountId& id) {
  const auto account = book_.find_account(id);
  const auto info = account ? book_.account_info(*account) : account.error();
  const auto balance = info ? book_.balance(*account) : info.error();
  if (!balance) return balance.error();
  return AccountReading{*info, *balance};
}

Result<BalanceReading> LocalBook::read_balance(const AccountId& id, const BalanceQuery& query) {
  Position at = query.at.position;
  if (query.is_linearizable) {
    auto attached = Book::attach(name_, common_.directory);
    if (!attached) return attached.error();
    book_ = std::move(*attached);
    const auto confirmed = book_.confirm_read(query.timeout);
    if (!confirmed) return confirmed.error();
    at = *confirmed;
  }
  const auto account = book_.find_account(id);
  if (!account) return account.error();
  auto balance = read_ring_balance(book_, *account, at);
  const bool has_left_ring = !balance && balance.error().code == Code::overrun;
  if (query.at.before_ms || (has_left_ring && !query.at.is_now())) {
    if (const auto route = book_.route(id); route && route->group != 0)
      if (auto served = check_served_at(name_, common_, id, query.at); !served)
        return served.error();
    balance = only_balance_of(read_past_balances(name_, common_, {&*account, 1}, query.at));
  }
  if (!balance) return balance.error();
  const bool is_plain = !query.is_linearizable && query.at.is_now();
  return BalanceReading{*account, *balance, is_plain ? book_.staleness() : std::nullopt};
}

Result<BookSnapshot> LocalBook::take_snapshot(const AccountQuery& query) {
  if (query.at.position.value != 0)
    if (auto then = book_.snapshot(query.at.position); then || then.error().code != Code::overrun)
      return then;
  auto now = book_.snapshot();
  for (uint32_t i = 1; i < kSnapshotTriesMax && !now; ++i) now = book_.snapshot();
  if (!now || query.at.is_now()) return now;
  std::vector<Account> accounts;
  for (const AccountBalance& line : now->accounts)
    if (const auto info = book_.account_info(line.account); !info || query.takes(*info))
      accounts.push_back(line.account);
  return read_past_balances(name_, common_, accounts, query.at);
}

Result<void> LocalBook::list_accounts(const AccountQuery& query, const AccountSink& sink) {
  const auto taken = take_snapshot(query);
  if (!taken) return taken.error();
  sink.begin();
  for (const AccountBalance& line : taken->accounts) {
    auto info = book_.account_info(line.account);
    if (!info) return info.error();
    if (!query.takes(*info)) continue;
    // What a slot has left behind is empty, and no balance.
    const auto now = book_.balance(line.account);
    const bool has_moved = !now && now.error().code == Code::slot_moved;
    if (!sink.add({std::move(*info), {line.available, line.held, taken->position}, has_moved}))
      break;
  }
  return {};
}

Result<HoldInfo> LocalBook::hold(const PaymentId& id) { return book_.hold(id); }

Result<std::vector<HoldInfo>> LocalBook::holds(std::optional<Account> account) {
  return book_.holds(account);
}

Result<std::vector<LeaseInfo>> LocalBook::leases() { return book_.leases(); }

Result<Settings> LocalBook::settings() { return book_.settings(); }

api::Lookup<PaymentInfo> LocalBook::lookup(const PaymentId& id) {
  return api::Lookup(book_.lookup(id));
}

Result<lookup::FoundPayment> LocalBook::find_at(const PaymentId& id, Position position) {
  return finder_.find_at(id, position);
}

Result<lookup::FoundPayment> LocalBook::find_in_window(const PaymentId& id) {
  return finder_.find_in_window(id);
}

Result<lookup::PaymentReport> LocalBook::report_payment(const PaymentId& id, Position position,
                                                        bool is_recent) {
  auto report = finder_.report(id, position, is_recent);
  if (report || report.error().code != Code::payment_missing || !book_.activity().cluster.clustered)
    return report;
  // A user who may only read cannot attach the book.
  if (auto attached = Book::attach(name_, common_.directory)) book_ = std::move(*attached);
  if (auto current = api::confirm_current(book_, level_.timeout); !current) return current.error();
  return lookup::PaymentFinder(book_, name_, common_.directory).report(id, position, is_recent);
}

Result<void> LocalBook::search_payments(const PaymentQuery& query, const PaymentSink& sink) {
  auto past = past::Past::open(name_, common_.directory);
  if (!past) return past.error();
  std::optional<Account> account;
  if (query.account) {
    const auto found = past->book().find_account(*query.account);
    if (!found) return found.error();
    account = *found;
  }
  const auto period = find_period(*past, query.period);
  if (!period) return period.error();
  sink.begin(account);
  const auto take = [&](const LogRecord& record) {
    return std::ranges::all_of(lookup::payments_of(record), std::cref(sink.add));
  };
  const auto read = query.id  ? past->read_records_of(*query.id, *period, take)
                    : account ? past->read_records_of(*account, *period, take)
                              : past->read_records(*period, take);
  return read ? read : lookup::explain_past(*past, read.error());
}

Result<void> LocalBook::read_statement(const AccountId& id, const AskedPeriod& period,
                                       const StatementSink& sink) {
  auto past = past::Past::open(name_, common_.directory);
  if (!past) return past.error();
  const auto account = past->book().find_account(id);
  if (!account) return account.error();
  const auto records = find_period(*past, period);
  if (!records) return records.error();
  const auto before = past->read_balances({&*account, 1}, records->after);
  if (!before) return lookup::explain_past(*past, before.error());
  const auto opening = before->accounts.empty() ? AccountBalance{*account} : before->accounts[0];
  sink.begin(opening, !period.from_ms && records->after != 0);
  const auto read = past->read_movements(opening, *records, sink.add);
  return read ? read : lookup::explain_past(*past, read.error());
}

Result<void> LocalBook::check_answered() const { return failure_; }

Error LocalBook::explain_unwritable(const Error& error) const {
  return asked_to_write(book_, error);
}

Session& LocalBook::session() {
  CASBOOK_ASSERT(session_.has_value());
  return *session_;
}

Sender LocalBook::make_sender() { return {book_, session(), finder_, level_.to_send_in(book_)}; }

Result<Receipt> LocalBook::send(const Request& request) {
  return make_sender().send(with_guard(book_, request));
}

Result<std::vector<Receipt>> LocalBook::send_linked(std::span<const Request> requests) {
  std::vector<Request> guarded;
  for (const Request& request : requests) guarded.push_back(with_guard(book_, request));
  return make_sender().send_linked(guarded);
}

Result<HoldInfo> LocalBook::void_hold(const PaymentId& id) {
  return session().void_hold(id, level_.to_send_in(book_));
}

Result<std::string> LocalBook::finish_level(Position position) {
  return wait_.finish(book_, position);
}

Result<LedgerInfo> LocalBook::open_ledger(std::string_view name, uint32_t scale) {
  return session().open_ledger(name, scale, level_.to_change_in(book_));
}

std::vector<Result<void>> LocalBook::open_accounts(std::span<const AccountId> ids,
                                                   const AccountOptions& options) {
  std::vector<Result<void>> results;
  for (const auto& account : session().open_accounts(ids, options, level_.to_change_in(book_)))
    results.push_back(account ? Result<void>() : account.error());
  return results;
}

Result<void> LocalBook::change_account(const AccountReading& account, const AccountChange& change) {
  return session().change_account(account.info.account, change, level_.to_change_in(book_));
}

Result<void> LocalBook::close_account(const AccountId& id) {
  const auto account = book_.find_account(id);
  return account ? session().close_account(*account, level_.to_change_in(book_)) : account.error();
}

Result<void> LocalBook::reopen_account(const AccountId& id) {
  const auto account = book_.find_account(id);
  return account ? session().reopen_account(*account, level_.to_change_in(book_)) : account.error();
}

Result<std::string> LocalBook::finish_changes() {
  if (level_.to_change_in(book_).level == Level::durable) return name_of_level(Level::durable);
  return finish_level(book_.position());
}

}  // namespace casbook::cli
