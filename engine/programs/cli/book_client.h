// What the paying and reading commands ask of a book, which is on this host (local_book.h) or
// behind a gateway (remote/remote_book.h). Parsing, rules and output are above this interface.
//
// A handle is valid only with the client that has returned it. Calls block. One thread.
#pragma once

#include "cli/asked_past.h"
#include "cli/levels.h"
#include "cli/names.h"
#include "cli/request.h"

namespace casbook::cli {

enum class Access { read, write };

struct BalanceQuery {
  AskedMoment at;
  bool is_linearizable = false;
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
};

struct BalanceReading {
  Account account;
  Balance balance;
  std::optional<std::chrono::milliseconds> staleness{};
};

struct AccountReading {
  AccountInfo info;
  Balance balance;
  bool has_moved = false;  // to another group
};

struct AccountQuery {
  AskedMoment at;
  std::function<bool(const AccountInfo&)> takes;
};

// Sinks return whether to continue.
struct AccountSink {
  std::function<void()> begin;
  std::function<bool(const AccountReading&)> add;  // all balances have one position
};

struct StatementSink {
  std::function<void(const AccountBalance& opening, bool is_behind_gap)> begin;
  std::function<bool(const past::Movement&)> add;
};

struct PaymentQuery {
  AskedPeriod period;
  std::optional<PaymentId> id{};
  std::optional<AccountId> account{};
};

struct PaymentSink {
  std::function<void(std::optional<Account> account)> begin;
  std::function<bool(const PaymentInfo&)> add;  // may get more than the query asks for
};

// A gateway's user may pay into an account that it may not read.
inline bool is_missing_or_hidden(const Error& error) {
  return error.code == Code::account_missing || error.code == Code::no_permission;
}

// Calls that Book or Session also have mean the same here.
class BookClient {
 public:
  virtual ~BookClient() = default;

  // Returns null for a book behind a gateway.
  virtual const Book* local() const = 0;
  // The result must not outlive the client.
  virtual Names names() = 0;

  virtual std::vector<LedgerInfo> ledgers() = 0;
  virtual Result<LedgerInfo> find_ledger(std::string_view name) = 0;
  virtual Result<Account> find_account(const AccountId& id) = 0;
  // Returns whether an account that was not found may exist in another group, or out of sight.
  virtual bool may_exist_unseen(const AccountId& id) = 0;
  virtual Result<AccountReading> read_account(const AccountId& id) = 0;
  virtual Result<BalanceReading> read_balance(const AccountId& id, const BalanceQuery& query) = 0;
  virtual Result<void> list_accounts(const AccountQuery& query, const AccountSink& sink) = 0;
  virtual Result<HoldInfo> hold(const PaymentId& id) = 0;
  virtual Result<std::vector<HoldInfo>> holds(std::optional<Account> account) = 0;
  virtual Result<std::vector<LeaseInfo>> leases() = 0;
  virtual Result<Settings> settings() = 0;

  // Returns the ID's answer within the window, possibly without its record. Of a payment that the
  // user may not read, it has only the ID.
  virtual api::Lookup<PaymentInfo> lookup(const PaymentId& id) = 0;
  // These two work as in lookup::PaymentFinder.
  virtual Result<lookup::FoundPayment> find_at(const PaymentId& id, Position position) = 0;
  virtual Result<lookup::FoundPayment> find_in_window(const PaymentId& id) = 0;
  virtual Result<lookup::PaymentReport> report_payment(const PaymentId& id, Position position,
                                                       bool is_recent) = 0;
  virtual Result<void> search_payments(const PaymentQuery& query, const PaymentSink& sink) = 0;
  virtual Result<void> read_statement(const AccountId& id, const AskedPeriod& period,
                                      const StatementSink& sink) = 0;

  // Returns the first failure to get an answer, for callers that take any error of find_account()
  // for "no".
  virtual Result<void> check_answered() const = 0;
  // Returns what to tell of an error that keeps the command from changing the book.
  virtual Error explain_unwritable(const Error& error) const = 0;

  // The remaining calls need Access::write, and use the client's LevelOptions.
  virtual Result<Receipt> send(const Request& request) = 0;
  virtual Result<std::vector<Receipt>> send_linked(std::span<const Request> requests) = 0;
  virtual Result<HoldInfo> void_hold(const PaymentId& id) = 0;
  // Works like LevelWait::finish(), for the position of the last answer.
  virtual Result<std::string> finish_level(Position position) = 0;
  virtual Result<LedgerInfo> open_ledger(std::string_view name, uint32_t scale) = 0;
  virtual std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                                  const AccountOptions& options) = 0;
  virtual Result<void> change_account(const AccountReading& account,
                                      const AccountChange& change) = 0;
  virtual Result<void> close_account(const AccountId& id) = 0;
  virtual Result<void> reopen_account(const AccountId& id) = 0;
  // Works like finish_level(), for the five calls above.
  virtual Result<std::string> finish_changes() = 0;
};

}  // namespace casbook::cli
