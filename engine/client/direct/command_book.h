// A book as the program `casbook` and payment files use it: the lookups and changes that take more
// than one request, or that remember an answer. lookups.cc has the former. changes.cc has the rules
// for the latter, and local_changes.cc and remote_changes.cc make their attempts.
//
// A handle is the book's own. Without the right to read everything, it has only its ledger.
#pragma once

#include <deque>
#include <unordered_map>

#include "client/direct/direct_client.h"
#include "service/requests/resolver.h"

namespace casbook::client {

// One request, or a linked list.
using RequestStep = std::span<service::NamedRequest>;

struct PipelineRules {
  size_t steps_max = 1;
  bool keeps_order = true;          // The steps are judged in their order.
  bool needs_confirmation = false;  // An answer counts only after confirm().
};

inline Bounds bounds_of(const AccountLimits& limits) {
  return {limits.min_available, limits.max_available};
}

inline bool has_lost_lease(Code code) {
  return code == Code::lease_missing || code == Code::lease_superseded;
}

// A gateway's user may pay into an account that it may not read.
inline bool is_missing_or_hidden(const Error& error) {
  return error.code == Code::account_missing || error.code == Code::no_permission;
}

class CommandBook : public DirectClient {
 public:
  using DirectClient::DirectClient;

  // In a sharded deployment, tells later calls which payer's ID is meant.
  void name_payer(const PaymentId& id, const AccountId& payer) { payers_.emplace_back(id, payer); }
  std::optional<AccountId> find_payer(const PaymentId& id) const;
  // Makes lookups fail while a group is down, because its IDs may show that a row was paid.
  void require_all_groups() { needs_all_groups_ = true; }
  // Refuses the URL of a sharded deployment for what needs the position of one book.
  Result<void> expect_one_book(const char* what) const;

  std::vector<LedgerInfo> ledgers() const;
  Result<LedgerInfo> find_ledger(std::string_view name) const;
  Result<Account> find_account(const AccountId& id);
  Result<LedgerInfo> find_ledger_of(const AccountId& id);
  // Returns whether an account that was not found may exist in another group, or out of sight.
  bool may_exist_unseen(const AccountId& id);
  // Has find_account() ask again for the accounts that it has not found.
  void forget_missing_accounts();
  Result<AccountView> read_account(const AccountId& id);
  // Returns the account of a handle from this object, possibly as find_account() has read it.
  Result<service::AccountDetails> recall_account(uint32_t index);

  Result<service::HoldDetails> find_hold(const PaymentId& id);
  // Returns the ID's answer, possibly without its record. Of a payment that the user may not read,
  // it has only the ID.
  api::Lookup<PaymentInfo> lookup(const PaymentId& id);
  Result<service::FindAnswers::Answer> find_answers(std::span<const PaymentId> ids);
  // Works like PaymentIds::may_lack_ids(), for all groups that it can ask.
  Result<bool> may_lack_ids();
  // These two ask the group that has the payment. The second returns it for the book's own rules.
  Result<service::InspectedPayment> inspect(const api::PaymentSelector& selector,
                                            bool is_brief = true);
  Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector);
  // Works like api::find_order().
  Result<service::InspectedPayment> inspect_order(const api::PaymentSelector& selector,
                                                  bool is_brief = true);
  // Through a gateway, the record of files needs a deployment that is not sharded.
  Result<std::vector<book::FileBlock>> read_file_blocks(book::FileBlockKey first, size_t count_max);

  // The remaining calls need Access::write.
  std::string reached_level() const { return level_name(level_.named().value_or(best_level())); }
  // See is_declined() for errors.
  Result<std::vector<Paid>> submit(RequestStep requests, bool is_list);
  // Returns the final result of requests whose first attempt has ended with `first`, so that no
  // delayed attempt can overturn a refusal.
  template <class Value>
  Result<Value> make_final(std::span<const service::NamedRequest> requests, Result<Value> first,
                           const auto& attempt_again) {
    if (first) return first;
    std::optional<Result<Value>> second;
    const auto ended = resolve_refusal(requests, first.error(), [&] {
      return second.emplace(attempt_again()) ? Result<void>() : second->error();
    });
    return ended ? std::move(*second) : ended.error();
  }
  std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                          const AccountOptions& options);
  // Opens a ledger, or changes, closes or reopens an account. `before` is how the caller has read
  // it, and the call then fails with account_changed rather than overwrite a later change.
  Result<void> change(const AnyRequest& request, const AccountView* before);
  // Nothing that is committed afterwards can outlive the blocks. There may be any number of them.
  Result<void> write_file_blocks(book::FileBlockKey first, std::string_view bytes);

  // Call this before the first pipeline, and again after a change of leader.
  PipelineRules begin_pipelines();
  // Appends the first receipt of each step to `answers`. It may stop after any step, and the
  // caller then submits the rest again.
  void submit_pipeline(std::span<const RequestStep> steps, std::vector<Result<Receipt>>& answers) {
    book_ ? commit_pipeline(steps, answers) : send_pipeline(steps, answers);
  }
  // Precondition: the rules need a confirmation.
  Result<void> confirm(Position position, std::chrono::milliseconds timeout);

 private:
  class View;

  // lookups.cc
  book::PayerSlot find_slot(const PaymentId& id) const;
  Account remember(service::AccountDetails account);
  void note_handle(Account handle, const std::string& id);
  void read_ahead();
  template <class Request, class ClaimOf>
  Result<typename Request::Answer> ask_owning_group(const Request& request, Code if_missing,
                                                    ClaimOf claim_of);
  // changes.cc
  Result<void> resolve_refusal(std::span<const service::NamedRequest> requests, const Error& first,
                               const std::function<Result<void>()>& attempt_again);
  Error explain_conflict(const service::NamedRequest& request, Error error);
  // local_changes.cc
  Result<void> change_here(const AnyRequest& request, const AccountView* before);
  Result<bool> end_attempts_here(const PaymentId& id, book::PayerSlot slot);
  Result<void> write_blocks_here(book::FileBlockKey first, std::string_view bytes);
  Result<std::vector<Paid>> submit_here(RequestStep requests, bool is_list);
  Result<void> commit(RequestStep requests, bool is_list, Until until, std::span<Receipt> receipts);
  Result<void> commit_stamped(RequestStep requests, bool is_list, Until until,
                              std::span<Receipt> receipts);
  Result<Receipt> commit_step(RequestStep step);
  Result<Receipt> finish_step(RequestStep step, Result<Receipt> answer);
  void forward_together(std::span<const RequestStep> steps, std::vector<Result<Receipt>>& answers);
  void commit_pipeline(std::span<const RequestStep> steps, std::vector<Result<Receipt>>& answers);
  // remote_changes.cc
  GatewayRequest write_change(const AnyRequest& request, uint32_t slot) const;
  Result<PostingView> find_routing_account(const service::NamedRequest& request);
  Result<GatewayRequest> write_step(RequestStep step);
  Result<std::vector<Paid>> read_step(const Result<std::string>& reply, RequestStep step);
  Result<std::vector<Paid>> send_step(RequestStep step, bool is_stamped);
  void send_pipeline(std::span<const RequestStep> steps, std::vector<Result<Receipt>>& answers);

  std::vector<std::pair<PaymentId, AccountId>> payers_;
  uint32_t conflict_searches_left_ = 10;  // Each reads the journal.

  // These are for a book on this host.
  std::deque<LedgerInfo> used_ledgers_;
  std::optional<Lease> last_guard_;
  Until sending_level_;
  Level confirming_level_ = Level::memory;
  Position durable_before_;
  std::chrono::milliseconds held_up_{0};

  // These are for a book behind a gateway. The accounts are keyed by their canonical IDs.
  bool needs_all_groups_ = false;
  std::unordered_map<std::string, service::AccountDetails> found_accounts_;
  std::unordered_map<std::string, Error> missing_accounts_;
  std::unordered_map<uint32_t, std::string> ids_of_handles_;
  uint64_t account_lookups_ = 0;
  std::optional<service::ListAccounts> next_listing_{std::in_place};  // none after the last page
  bool knows_all_accounts_ = false;
};

}  // namespace casbook::client
