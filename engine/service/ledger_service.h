// The ledger as the command and `apply` use it. The book is on this host
// (client/service/local_service.h) or behind a gateway (client/service/remote_service.h). Parsing
// and output are above this interface.
//
// With Access::read, a result has reached the level of the service's LevelOptions, and in a cluster
// it is linearizable, unless that level is `memory` or is deferred.
//
// A handle is valid only with the service that has returned it. Calls block. One thread.
#pragma once

#include <casbook/client_requests.h>

#include "book/file_block.h"
#include "service/history/history_query.h"
#include "service/history/known_ids.h"
#include "service/history/payment_finder.h"
#include "service/levels.h"
#include "service/names.h"
#include "service/requests/resolver.h"

namespace casbook::service {

enum class Access { read, write };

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
  RequestedMoment at;
  std::function<bool(const AccountInfo&)> takes;
};

// Sinks return whether to continue.
struct AccountSink {
  std::function<void()> begin;
  std::function<bool(const AccountReading&)> add;  // all balances have one position
};

struct StatementSink {
  std::function<void(const AccountBalance& opening)> begin;
  std::function<bool(const history::Movement&)> add;
};

struct PaymentQuery {
  AskedPeriod period;
  std::optional<PaymentId> id{};
  std::optional<AccountId> account{};
};

struct PaymentSink {
  std::function<void()> begin;
  std::function<bool(const PaymentInfo&)> add;
  std::function<void(const PaymentInfo&)> note_refusal;  // A gateway does not send refusals.
};

// What the book has stored under a payment ID.
struct StoredAnswer {
  bool executed = false;
  Code refusal{};  // With neither of these two, the user may not read the payment.
  Position position{};
  int64_t time_ms = 0;
  // Only a gateway tells this.
  uint64_t content = 0;    // only for a user who may read everything
  book::PayerSlot slot{};  // as find_slot_of_id() returns it
};

// Returns the slot whose payer has used the ID, or kSlotCount for several. Returns nothing if no
// use has a slot, as in a book that is not sharded.
Result<book::PayerSlot> find_slot_of_id(const api::Core& core, const PaymentId& id);

inline client::Bounds bounds_of(const AccountLimits& limits) {
  return {limits.min_available, limits.max_available};
}

// One request, or a linked list.
using RequestStep = std::span<NamedRequest>;
struct PipelineRules {
  size_t steps_max = 1;
  bool keeps_order = true;          // The steps are judged in their order.
  bool needs_confirmation = false;  // An answer counts only after confirm().
};

inline bool is_change_of_leader(Code code) {
  return code == Code::not_leader || code == Code::undone || code == Code::outcome_unknown;
}

inline bool has_lost_lease(Code code) {
  return code == Code::lease_missing || code == Code::lease_superseded;
}

// A gateway's user may pay into an account that it may not read.
inline bool is_missing_or_hidden(const Error& error) {
  return error.code == Code::account_missing || error.code == Code::no_permission;
}

// Calls that Book or Session also have mean the same here.
class LedgerService {
 public:
  virtual ~LedgerService() = default;

  // Returns null for a book behind a gateway.
  virtual const Book* local() const { return nullptr; }
  virtual bool is_sharded() const;
  // In a sharded deployment, tells later calls which payer's ID is meant.
  void name_payer(const PaymentId& id, const AccountId& payer) { payers_.emplace_back(id, payer); }
  std::optional<AccountId> find_payer(const PaymentId& id) const;
  // The result must not outlive the service.
  virtual Names names() = 0;

  virtual std::vector<LedgerInfo> ledgers() = 0;
  virtual Result<LedgerInfo> find_ledger(std::string_view name) = 0;
  virtual Result<Account> find_account(const AccountId& id) = 0;
  // Returns whether an account that was not found may exist in another group, or out of sight.
  virtual bool may_exist_unseen(const AccountId& id) = 0;
  virtual Result<AccountReading> read_account(const AccountId& id) = 0;
  virtual Result<BalanceReading> read_balance(const AccountId& id, const RequestedMoment& at) = 0;
  virtual Result<void> list_accounts(const AccountQuery& query, const AccountSink& sink) = 0;
  virtual Result<HoldInfo> hold(const PaymentId& id) = 0;
  virtual Result<std::vector<HoldInfo>> holds(std::optional<Account> account) = 0;
  virtual Result<std::vector<LeaseInfo>> leases() = 0;
  virtual Result<Settings> settings() = 0;

  // Returns the ID's answer, possibly without its record. Of a payment that the user
  // may not read, it has only the ID.
  virtual api::Lookup<PaymentInfo> lookup(const PaymentId& id) = 0;
  // Returns an answer for each ID that is in use.
  virtual Result<std::vector<std::optional<StoredAnswer>>> find_answers(
      std::span<const PaymentId> ids) = 0;
  virtual Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) = 0;
  Result<api::FoundPayment> find_recent(const PaymentId& id) {
    return find_payment({.id = id, .is_recent = true});
  }
  virtual Result<PaymentReport> report_payment(const api::PaymentSelector& selector) = 0;
  virtual Result<void> search_payments(const PaymentQuery& query, const PaymentSink& sink) = 0;
  // Works like read_account_history(), but a gap is past_missing, as for a statement or a search.
  virtual Result<std::vector<HistoryLine>> read_history(Account account, Position from,
                                                        uint32_t count_max) = 0;
  virtual Result<void> read_statement(const AccountId& id, const AskedPeriod& period,
                                      const StatementSink& sink) = 0;

  // Works like PaymentIds::may_lack_ids(). Through a gateway, it asks every group.
  virtual Result<bool> may_lack_ids() = 0;
  // The result must not outlive the service. Through a gateway, this call and the next three need a
  // user who may read everything, and a deployment that is not sharded.
  virtual std::unique_ptr<KnownIds> open_known_ids() = 0;
  // Works like read_account(), but may return what find_account() has read.
  virtual Result<AccountReading> recall_account(Account account) = 0;
  // Returns the payment with the book's own handles, by which its content is hashed.
  virtual Payment with_book_handles(const Payment& payment) const { return payment; }
  // Returns the hash of the request that placed a hold, or 0 if the book does not tell it.
  virtual Result<uint64_t> find_hold_content(const PaymentId&) { return uint64_t{0}; }

  // See book/pay/file_blocks.h for this call and write_file_blocks().
  virtual Result<std::vector<book::FileBlock>> read_file_blocks(book::FileBlockKey first,
                                                                size_t count_max) = 0;

  // Waits until all that was read so far has reached the level. Only a caller that defers the
  // level, or that reports ledgers or file blocks, needs this.
  virtual Result<void> await_reads() = 0;
  // Returns the number that the book has on all its hosts and gateways.
  virtual uint64_t book_number() const = 0;
  // Returns the first failure to get an answer, for callers that take any error of find_account()
  // for "no".
  virtual Result<void> check_answered() const = 0;

  // The remaining calls need Access::write, and use the service's LevelOptions.
  // Afterwards the requests have postings with this service's handles. See is_declined() for
  // errors.
  virtual Result<std::vector<Receipt>> submit(RequestStep requests, bool is_list) = 0;
  Result<HoldInfo> void_hold(const PaymentId& id);
  // Ends the stamped attempts of the ID, and returns whether the ID is in use.
  virtual Result<bool> end_attempts(const PaymentId& id, const std::optional<AccountId>& payer) = 0;
  // Returns the name of the level that the answers have reached.
  virtual std::string reached_level() const = 0;
  virtual std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                                  const AccountOptions& options) = 0;
  // Opens a ledger, or changes, closes or reopens an account. `before` is how the caller has read
  // it, and the call then fails with account_changed rather than overwrite a later change.
  virtual Result<void> change(const client::AnyRequest& request, const AccountReading* before) = 0;
  Result<std::string> finish_changes() const { return reached_level(); }

  // Nothing that is committed afterwards can outlive the blocks. There may be any number of them.
  virtual Result<void> write_file_blocks(book::FileBlockKey first, std::string_view bytes) = 0;

  // Call this before the first pipeline, and again after a change of leader.
  virtual PipelineRules begin_pipelines() = 0;
  // Appends the first receipt of each step to `answers`. It may stop after any step, and the
  // caller then submits the rest again.
  virtual void submit_pipeline(std::span<const RequestStep> steps,
                               std::vector<Result<Receipt>>& answers) = 0;
  virtual Result<void> confirm(Position, std::chrono::milliseconds /*timeout*/) { return {}; }

 protected:
  // Says in which field a request differs from the first use of its ID, if the book has not.
  Error explain_conflict(const NamedRequest& request, Error error);
  book::PayerSlot find_slot(const PaymentId& id) const;

 private:
  std::vector<std::pair<PaymentId, AccountId>> payers_;
  uint32_t conflict_searches_left_ = 10;  // Each reads the journal.
};

}  // namespace casbook::service
