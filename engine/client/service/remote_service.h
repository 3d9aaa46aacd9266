// A book behind a gateway, as far as the gateway's user may see it.
//
// remote_service.cc has accounts and lists, remote_payments.cc what moves money, and
// remote_history.cc the searches for payments.
#pragma once

#include "client/service/account_directory.h"
#include "client/service/gateway_client.h"

namespace casbook::client {

class RemoteService final : public service::LedgerService {
 public:
  // Logs in and reads the ledgers. Errors: bad_argument for the URL; any from GatewayClient.
  static Result<std::shared_ptr<RemoteService>> open(const std::string& url, service::Access access,
                                                     const service::LevelOptions& level,
                                                     std::optional<uint64_t> expected_book = {});

  service::Names names() override;
  std::vector<LedgerInfo> ledgers() override;
  Result<LedgerInfo> find_ledger(std::string_view name) override;
  Result<Account> find_account(const AccountId& id) override;
  bool may_exist_unseen(const AccountId& id) override;
  Result<service::AccountReading> read_account(const AccountId& id) override;
  Result<service::BalanceReading> read_balance(const AccountId& id,
                                               const service::RequestedMoment& at) override;
  Result<void> list_accounts(const service::AccountQuery& query,
                             const service::AccountSink& sink) override;
  Result<HoldInfo> hold(const PaymentId& id) override;
  Result<std::vector<HoldInfo>> holds(std::optional<Account> account) override;
  Result<std::vector<LeaseInfo>> leases() override;
  Result<Settings> settings() override;
  api::Lookup<PaymentInfo> lookup(const PaymentId& id) override;
  Result<std::vector<std::optional<service::StoredAnswer>>> find_answers(
      std::span<const PaymentId> ids) override;
  Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) override;
  Result<service::PaymentReport> report_payment(const api::PaymentSelector& selector) override;
  Result<bool> may_lack_ids() override;
  std::unique_ptr<service::KnownIds> open_known_ids() override;
  Result<service::AccountReading> recall_account(Account account) override;
  Payment with_book_handles(const Payment& payment) const override;
  Result<uint64_t> find_hold_content(const PaymentId& id) override;
  Result<void> search_payments(const service::PaymentQuery& query,
                               const service::PaymentSink& sink) override;
  Result<std::vector<HistoryLine>> read_history(Account account, Position from,
                                                uint32_t count_max) override;
  Result<void> read_statement(const AccountId& id, const service::AskedPeriod& period,
                              const service::StatementSink& sink) override;
  Result<void> await_reads() override;
  uint64_t book_number() const override { return facts_.book; }
  Result<void> check_answered() const override;
  Result<std::vector<Receipt>> submit(service::RequestStep requests, bool is_list) override;
  Result<bool> end_attempts(const PaymentId& id, const std::optional<AccountId>& payer) override;
  service::PipelineRules begin_pipelines() override;
  void submit_pipeline(std::span<const service::RequestStep> steps,
                       std::vector<Result<Receipt>>& answers) override;
  std::string reached_level() const override { return reached_level_; }
  std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                          const AccountOptions& options) override;
  Result<void> change(const AnyRequest& request, const service::AccountReading* before) override;
  Result<std::vector<book::FileBlock>> read_file_blocks(book::FileBlockKey first,
                                                        size_t count_max) override;
  Result<void> write_file_blocks(book::FileBlockKey first, std::string_view bytes) override;

  GatewayClient& client() { return client_; }
  AccountDirectory& directory() { return directory_; }
  bool is_sharded() const override { return facts_.is_sharded; }

  std::string best_level() const { return level_name(facts_.best_level); }
  bool reads_all() const { return facts_.reads_all; }
  // Makes lookups fail while a group is down, because its IDs may show that a row was paid.
  void require_all_groups() { needs_all_groups_ = true; }
  // Returns whether the gateways have begun to serve another book, as after a restore.
  bool has_been_replaced();
  // Has find_account() ask again for the accounts that it has not found.
  void forget_missing_accounts();
  // Splits items into as few lists, of an item on each line, as the gateway's limits allow.
  std::vector<std::string> join_lists(std::span<const std::string> items) const;
  // Sends a read to each group of a sharded deployment, or to the only one.
  std::vector<Result<RespValue>> ask_groups(const TextRequest& request);

 private:
  class View;
  struct KnownAccount {
    service::AccountReading reading;
    uint32_t book_index = 0;
  };

  RemoteService(GatewayUrl url, service::Access access, const service::LevelOptions& level,
                std::optional<uint64_t> expected_book);

  Result<void> refuse_if_sharded(const char* what) const;
  // What one group has under an ID.
  struct Claim {
    book::PayerSlot slot;  // It is unknown without a record.
    bool is_own;           // The group has booked the payer's side.
    int64_t time_ms;
    book::PayerSlot slot_of_id{};  // A group that has the ID without a record reports this.

    book::PayerSlot payer_slot() const { return slot ? slot : slot_of_id; }
  };
  // Returns what `read` makes of the reply of the group that has the ID in `request`. It prefers
  // the latest Claim that is a group's own, and waits for a group that is down only if there is
  // none.
  template <class Read, class ClaimOf>
  auto ask_owning_group(TextRequest request, Code if_missing, Read read, ClaimOf claim_of) {
    using Value = decltype(read_reply(Code{}, read));
    const auto is_own = [&](const Value& value) { return value && claim_of(*value).is_own; };
    const auto is_in_gap = [](const Value& value) { return api::Lookup(value).is_in_gap(); };
    std::vector<Value> found;
    for (const bool is_optional : {is_sharded() && !needs_all_groups_, false}) {
      request.is_optional = is_optional;
      found.clear();
      const auto replies = ask_groups(request);
      for (const auto& reply : replies) {
        if (is_optional && is_unavailable(reply)) continue;
        Value value = note_failure(read_reply(reply, read));
        if (!value && value.error().code != if_missing && !is_in_gap(value)) return value;
        found.push_back(std::move(value));
      }
      if (found.size() == replies.size() || std::ranges::any_of(found, is_own)) break;
    }
    const Value& best = *std::ranges::max_element(found, {}, [&](const Value& value) {
      const Claim claim = value ? claim_of(*value) : Claim{};
      return std::tuple(claim.is_own, claim.slot.has_value(), claim.time_ms, !!value,
                        is_in_gap(value));
    });
    const auto is_of_other_payer = [&](const Value& value) {
      if (!is_own(value) && !(value && claim_of(*value).slot_of_id)) return false;
      const book::PayerSlot chosen = claim_of(*best).payer_slot();
      return chosen && claim_of(*value).payer_slot() != chosen;
    };
    if (std::ranges::none_of(found, is_of_other_payer)) return best;
    return Value(refuse_shared_id(request.words[1]));
  }
  static Error refuse_shared_id(const std::string& id);
  static bool is_unavailable(const Result<RespValue>& reply) {
    return !reply && reply.error().code == Code::group_unavailable;
  }

  template <class T>
  Result<T> note_failure(Result<T> result) {
    if (!result && result.error().code == Code::io_error && failure_) failure_ = result.error();
    return result;
  }

  service::AccountReading remember_account(const ReplyPart& reply);
  void read_ahead();
  Result<BookSnapshot> read_past_balances(std::span<const service::AccountReading> accounts,
                                          service::RequestedMoment at);
  Result<std::vector<service::AccountReading>> read_all_accounts(
      const service::AccountQuery& query);

  std::string level_word() const;
  RequestPtr make_request(AnyRequest asked) const;
  Result<Account> find_routing_account(const service::NamedRequest& request);
  Result<void> add_routes(service::RequestStep requests);
  TextRequest write_step(service::RequestStep step) const;
  Result<Receipt> read_step(const Result<RespValue>& reply, service::RequestStep step);
  Receipt read_receipt(const ReplyPart& reply);
  void read_balances(const ReplyPart& balances, const service::NamedRequest& request,
                     Receipt& into);
  Error read_refusal(Error error, service::RequestStep requests);
  void add_looked_up_facts(Error& error, const service::NamedRequest& refused);

  GatewayClient client_;
  const service::LevelOptions level_;
  AccountDirectory directory_;
  Result<void> failure_;
  bool needs_all_groups_ = false;

  BookFacts facts_;
  std::vector<LedgerInfo> ledgers_;
  std::string reached_level_;

  std::unordered_map<std::string, Result<Account>>
      found_accounts_;  // by the ID as it was asked for
  std::unordered_map<uint32_t, KnownAccount> known_accounts_;
  uint64_t account_lookups_ = 0;
  std::optional<std::string> read_ahead_cursor_{""};  // none after the last page
  bool knows_all_accounts_ = false;
};

}  // namespace casbook::client
