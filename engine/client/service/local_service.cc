#include "client/service/local_service.h"

#include <thread>

#include "api/book_impl.h"
#include "api/forward/book_reads.h"
#include "api/refusal.h"
#include "api/session_impl.h"
#include "base/assert.h"
#include "book/pay/file_blocks.h"
#include "log/log_reader.h"
#include "service/asked_to_write.h"
#include "service/history/account_history.h"
#include "service/requests/book_number.h"

namespace casbook::client {
namespace {

constexpr uint32_t kSnapshotTriesMax = 10;  // a ring that turns over meanwhile overruns a snapshot

Result<Balance> read_ring_balance(const Book& book, Account account, Position at) {
  if (at.value == 0) return book.balance(account);
  auto balances = book.balances({&account, 1}, at);
  if (!balances) return balances.error();
  return balances->front();
}

Error explain_unconfirmed_read(const Error& cause) {
  const std::string detail =
      "cannot confirm that the result is current and durable: " +
      (cause.code == Code::outcome_unknown && !cause.detail.empty() ? cause.detail
                                                                    : base::cause_of(cause)) +
      ". To read this host's copy as it is, pass --memory";
  return base::error_of(cause.code < Code::book_missing ? Code::level_unavailable : cause.code,
                        detail);
}

}  // namespace

LocalService::LocalService(Book book, std::string name, std::string directory,
                           const service::LevelOptions& level)
    : book_(std::move(book)),
      name_(std::move(name)),
      directory_(std::move(directory)),
      level_(level) {}

Result<std::shared_ptr<LocalService>> LocalService::open(const std::string& name,
                                                         const std::string& directory,
                                                         service::Access access,
                                                         const service::LevelOptions& level) {
  if (access == service::Access::read) {
    auto book = Book::observe(name, directory);
    if (!book) return book.error();
    std::shared_ptr<LocalService> reader(
        new LocalService(std::move(*book), name, directory, level));
    const auto begun = reader->waits_for_reads() ? reader->begin_reads() : Result<void>();
    return begun ? Result(reader) : begun.error();
  }
  auto writer = service::open_writer(name, directory, level.timeout);
  if (!writer) return writer.error();
  // A forwarded call waits for this host's daemon to restart.
  if (!level.is_deferred && !BookAccess::core_of(writer->book)->store.is_replicated())
    if (auto given = service::check_level(name, directory, level.level_in(writer->book)); !given)
      return given.error();
  std::shared_ptr<LocalService> client(
      new LocalService(std::move(writer->book), name, directory, level));
  client->session_.emplace(std::move(writer->session));
  return client;
}

// Afterwards the book and its history have all that any host had acknowledged.
Result<void> LocalService::begin_reads() {
  if (BookAccess::core_of(book_)->store.is_replicated()) {
    auto attached = Book::attach(name_, directory_);
    const auto position = attached ? attached->confirm_read(level_.timeout) : attached.error();
    if (!position) return explain_unconfirmed_read(position.error());
    book_ = std::move(*attached);
  }
  first_file_ = BookAccess::core_of(book_);
  return await_reads();
}

Result<void> LocalService::await_reads() {
  const auto await = [this](Position position) {
    return service::await_level(book_, name_, directory_, position, level_);
  };
  auto reached = await(book_.position());
  if (reached && first_file_ && first_file_ != BookAccess::core_of(book_))
    reached = await(log::last_position(first_file_->store));
  return reached ? reached : explain_unconfirmed_read(reached.error());
}

template <class Value>
Result<Value> LocalService::confirmed(Result<Value> read) {
  const auto reached = waits_for_reads() ? await_reads() : Result<void>();
  return reached ? std::move(read) : reached.error();
}

uint64_t LocalService::book_number() const {
  return service::number_of_book(*BookAccess::core_of(book_));
}

// A writer has caught up with the leader when it opened the book.
template <class Value>
Result<Value> LocalService::doubt_absence(Result<Value> read) const {
  if (read || session_ || waits_for_reads()) return read;
  return api::doubt_absence(book_, read.error());
}

const Book* LocalService::local() const { return &book_; }

service::Names LocalService::names() { return service::Names(book_); }

std::vector<LedgerInfo> LocalService::ledgers() { return book_.ledgers(); }

Result<LedgerInfo> LocalService::find_ledger(std::string_view name) {
  return doubt_absence(book_.find_ledger(name));
}

Result<Account> LocalService::find_account(const AccountId& id) {
  auto account = doubt_absence(book_.find_account(id));
  if (!account && account.error().code != Code::account_missing && failure_)
    failure_ = account.error();
  return account;
}

bool LocalService::may_exist_unseen(const AccountId& id) {
  const auto route = book_.route(id);
  return route && !route->is_here;
}

Result<service::AccountReading> LocalService::read_account(const AccountId& id) {
  const auto account = doubt_absence(book_.find_account(id));
  return confirmed(account ? recall_account(*account) : account.error());
}

Result<service::AccountReading> LocalService::recall_account(Account account) {
  const auto info = book_.account_info(account);
  const auto balance = info ? book_.balance(info->account) : info.error();
  if (!balance) return balance.error();
  return service::AccountReading{*info, *balance};
}

Result<service::BalanceReading> LocalService::read_balance(const AccountId& id,
                                                           const service::RequestedMoment& at) {
  const auto account = doubt_absence(book_.find_account(id));
  if (!account) return account.error();
  auto balance = confirmed(read_ring_balance(book_, *account, at.position));
  const bool has_left_ring = !balance && balance.error().code == Code::overrun;
  if (at.before_ms || (has_left_ring && !at.is_now()))
    balance = service::only_balance_of(
        service::read_past_balances(name_, directory_, {&*account, 1}, at, true));
  if (!balance) return balance.error();
  const bool may_be_stale = !waits_for_reads() && at.is_now();
  return service::BalanceReading{*account, *balance,
                                 may_be_stale ? book_.staleness() : std::nullopt};
}

Result<BookSnapshot> LocalService::take_snapshot(const service::AccountQuery& query) {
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
  return service::read_past_balances(name_, directory_, accounts, query.at);
}

Result<void> LocalService::list_accounts(const service::AccountQuery& query,
                                         const service::AccountSink& sink) {
  const auto taken = confirmed(take_snapshot(query));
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
  return confirmed(Result<void>());  // The properties were read after the balances.
}

Result<HoldInfo> LocalService::hold(const PaymentId& id) {
  return confirmed(doubt_absence(api::read_hold(book_, id, find_slot(id))));
}

Result<std::vector<HoldInfo>> LocalService::holds(std::optional<Account> account) {
  return confirmed<std::vector<HoldInfo>>(book_.holds(account));
}

Result<std::vector<LeaseInfo>> LocalService::leases() {
  return confirmed<std::vector<LeaseInfo>>(book_.leases());
}

Result<Settings> LocalService::settings() { return confirmed(book_.settings()); }

api::Lookup<PaymentInfo> LocalService::lookup(const PaymentId& id) {
  return api::Lookup(api::look_up(book_, id, find_slot(id)));
}

Result<std::vector<std::optional<service::StoredAnswer>>> LocalService::find_answers(
    std::span<const PaymentId> ids) {
  std::vector<std::optional<service::StoredAnswer>> answers(ids.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    const auto answer = lookup(ids[i]);
    if (answer.is_absent()) continue;
    if (answer.is_unknown() && answer.error().code != Code::bad_argument) return answer.error();
    const auto slot = service::find_slot_of_id(*BookAccess::core_of(book_), ids[i]);
    if (!slot) return slot.error();
    answers[i] = answer.is_found() ? service::StoredAnswer{answer->executed,
                                                           answer->refusal,
                                                           answer->position,
                                                           answer->time_ms,
                                                           0,
                                                           *slot}
                                   : service::StoredAnswer{.slot = kSlotCount};
  }
  return answers;
}

api::PaymentSelector LocalService::add_payer(api::PaymentSelector selector) const {
  if (!selector.slot) selector.slot = find_slot(selector.id);
  return selector;
}

Result<api::FoundPayment> LocalService::find_payment(const api::PaymentSelector& selector) {
  return finder_.find(add_payer(selector));
}

Result<bool> LocalService::may_lack_ids() { return BookAccess::core_of(book_)->ids.may_lack_ids(); }

std::unique_ptr<service::KnownIds> LocalService::open_known_ids() {
  return std::make_unique<service::LocalKnownIds>(BookAccess::core_of(book_));
}

Result<service::PaymentReport> LocalService::report_payment(const api::PaymentSelector& selector) {
  return confirmed(doubt_absence(finder_.report(add_payer(selector))));
}

Result<void> LocalService::search_payments(const service::PaymentQuery& query,
                                           const service::PaymentSink& sink) {
  auto history = history::BookHistory::open(name_, directory_);
  if (!history) return history.error();
  std::optional<Account> account;
  if (query.account) {
    const auto found = doubt_absence(history->book().find_account(*query.account));
    if (!found) return found.error();
    account = *found;
  }
  const auto period = service::find_period(*history, query.period);
  if (!period) return period.error();
  if (!period->gaps.empty()) return service::refuse_gap(period->gaps);
  sink.begin();
  const service::PaymentSearch search{query.id, account};
  return search.read(*history, period->period, [&](const LogRecord& record) {
    return std::ranges::all_of(api::payments_of(record), [&](const PaymentInfo& payment) {
      if (!payment.executed && sink.note_refusal) sink.note_refusal(payment);
      return !search.takes(payment) || sink.add(payment);
    });
  });
}

Result<void> LocalService::read_statement(const AccountId& id, const service::AskedPeriod& period,
                                          const service::StatementSink& sink) {
  auto history = history::BookHistory::open(name_, directory_);
  if (!history) return history.error();
  const auto account = doubt_absence(history->book().find_account(id));
  if (!account) return account.error();
  const auto records = service::find_period(*history, period);
  if (!records) return records.error();
  if (!records->gaps.empty()) return service::refuse_gap(records->gaps);
  if (auto here = service::expect_one_owner(*history, *account, records->period); !here)
    return here;
  const auto opening = service::read_opening(*history, *account, records->period);
  if (!opening) return opening.error();
  sink.begin(*opening);
  const auto read = history->read_movements(*opening, records->period, sink.add);
  return read ? read : service::explain_past(*history, read.error());
}

Result<std::vector<HistoryLine>> LocalService::read_history(Account account, Position from,
                                                            uint32_t count_max) {
  auto history = confirmed(service::read_account_history(book_, account, from, count_max));
  if (!history) return history.error();
  if (!history->gaps.empty()) return service::refuse_gap(service::describe_omissions(*history));
  return std::move(history->lines);
}

Result<void> LocalService::check_answered() const { return failure_; }

Session& LocalService::session() {
  CASBOOK_ASSERT(session_.has_value());
  return *session_;
}

std::string LocalService::reached_level() const { return level_name(level_.level_in(book_)); }

std::vector<Result<void>> LocalService::open_accounts(std::span<const AccountId> ids,
                                                      const AccountOptions& options) {
  std::vector<Result<void>> results;
  for (const auto& account : session().open_accounts(ids, options, level_.to_change_in(book_)))
    results.push_back(account ? Result<void>() : account.error());
  return results;
}

Result<std::vector<book::FileBlock>> LocalService::read_file_blocks(book::FileBlockKey first,
                                                                    size_t count_max) {
  const auto core = BookAccess::core_of(book_);
  return api::read_in(*core, book::read_file_blocks(core->store, core->tables, first, count_max));
}

// A single host loses only the end of its log, and this process with it.
Result<void> LocalService::write_file_blocks(book::FileBlockKey first, std::string_view bytes) {
  const bool is_clustered = BookAccess::core_of(book_)->store.is_replicated();
  const Until until{is_clustered ? Level::durable : Level::memory, level_.timeout};
  auto deadline = std::chrono::steady_clock::now() + level_.timeout;
  while (!bytes.empty()) {
    const auto part = bytes.substr(0, book::kFileBlocksInCallMax * book::kFileBlockBytes);
    auto written = SessionAccess::impl_of(session()).write_file_blocks(first, part, until);
    const auto now = std::chrono::steady_clock::now();
    if (written) {
      bytes.remove_prefix(part.size());
      first.index += book::kFileBlocksInCallMax;
      deadline = now + level_.timeout;
    } else if (written.error().code == Code::backpressure && now < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    } else {
      return written;
    }
  }
  return {};
}

}  // namespace casbook::client
