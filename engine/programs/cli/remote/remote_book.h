// A book behind a gateway, as far as the gateway's user may see it.
//
// remote_book.cc has accounts and lists, remote_payments.cc what moves money, and
// remote_history.cc the searches for payments.
#pragma once

#include "cli/remote/account_directory.h"
#include "cli/remote/gateway_client.h"

namespace casbook::cli {

// What the book has stored under a payment ID.
struct RemoteAnswer {
  PaymentInfo payment;   // without its record
  uint64_t content = 0;  // only for a user who may read everything
  bool is_in_window = false;
};

class RemoteBook final : public BookClient {
 public:
  // Logs in and reads the ledgers. Errors: bad_argument for the URL; any from GatewayClient.
  static Result<std::shared_ptr<RemoteBook>> open(const std::string& url, Access access,
                                                  const LevelOptions& level,
                                                  std::optional<uint64_t> expected_book = {});

  const Book* local() const override;
  Names names() override;
  std::vector<LedgerInfo> ledgers() override;
  Result<LedgerInfo> find_ledger(std::string_view name) override;
  Result<Account> find_account(const AccountId& id) override;
  bool may_exist_unseen(const AccountId& id) override;
  Result<AccountReading> read_account(const AccountId& id) override;
  Result<BalanceReading> read_balance(const AccountId& id, const BalanceQuery& query) override;
  Result<void> list_accounts(const AccountQuery& query, const AccountSink& sink) override;
  Result<HoldInfo> hold(const PaymentId& id) override;
  Result<std::vector<HoldInfo>> holds(std::optional<Account> account) override;
  Result<std::vector<LeaseInfo>> leases() override;
  Result<Settings> settings() override;
  api::Lookup<PaymentInfo> lookup(const PaymentId& id) override;
  Result<lookup::FoundPayment> find_at(const PaymentId& id, Position position) override;
  Result<lookup::FoundPayment> find_in_window(const PaymentId& id) override;
  Result<lookup::PaymentReport> report_payment(const PaymentId& id, Position position,
                                               bool is_recent) override;
  Result<void> search_payments(const PaymentQuery& query, const PaymentSink& sink) override;
  Result<void> read_statement(const AccountId& id, const AskedPeriod& period,
                              const StatementSink& sink) override;
  Result<void> check_answered() const override;
  Error explain_unwritable(const Error& error) const override;
  Result<Receipt> send(const Request& request) override;
  Result<std::vector<Receipt>> send_linked(std::span<const Request> requests) override;
  Result<HoldInfo> void_hold(const PaymentId& id) override;
  Result<std::string> finish_level(Position position) override;
  Result<LedgerInfo> open_ledger(std::string_view name, uint32_t scale) override;
  std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                          const AccountOptions& options) override;
  Result<void> change_account(const AccountReading& account, const AccountChange& change) override;
  Result<void> close_account(const AccountId& id) override;
  Result<void> reopen_account(const AccountId& id) override;
  Result<std::string> finish_changes() override;

  // The rest is for `apply`.
  GatewayClient& client() { return client_; }
  AccountDirectory& directory() { return directory_; }
  bool is_sharded() const { return is_sharded_; }
  const std::string& best_level() const { return best_level_; }
  bool reads_all() const { return reads_all_; }
  // Makes lookups fail while a group is down, because its history may show that a row was paid.
  void require_all_groups() { needs_all_groups_ = true; }
  // Returns whether the gateways have begun to serve another book, as after a restore.
  bool has_been_replaced();
  // Makes the ledger indexes of another client mean the same here.
  void adopt_ledgers(std::span<const LedgerInfo> ledgers);
  // Has find_account() ask again for the accounts that it has not found.
  void forget_missing_accounts();
  // Returns what find_account() has read. Precondition: the handle is from there.
  const AccountReading& recall_account(Account account) const;
  // Returns the payment with the book's own handles, by which its content is hashed.
  // Precondition: reads_all(), and the handles are from find_account() or stand for no account.
  Payment with_book_handles(const Payment& payment) const;
  // Splits items into as few lists, of an item on each line, as the gateway's limits allow.
  std::vector<std::string> join_lists(std::span<const std::string> items) const;
  // Sends a read to each group of a sharded deployment, or to the only one.
  std::vector<Result<RespValue>> ask_groups(const GatewayRequest& request);
  // Returns an answer for each ID that is in use.
  Result<std::vector<std::optional<RemoteAnswer>>> find_answers(std::span<const PaymentId> ids);
  // Sends a pipeline of steps, each of which is one request or a linked list. Returns the receipt
  // of each step's first request, without balances.
  std::vector<Result<Receipt>> send_steps(std::span<const std::span<const Request>> steps);

 private:
  struct KnownAccount {
    AccountReading reading;
    uint32_t book_index = 0;
  };

  // What the gateway has to be told of a request whose postings the book makes.
  struct Anchor {
    LedgerInfo ledger;
    std::optional<Account> account{};  // by which a sharded deployment routes it
  };

  RemoteBook(GatewayUrl url, Access access, const LevelOptions& level);

  Result<void> describe_book();
  Result<void> refuse_if_sharded(const char* what) const;
  // Returns what `read` makes of the reply of the one group that has the ID in `request`. It passes
  // over a value that `is_copy`, unless there is no other. It waits for a group that is down only
  // if no other group has the ID.
  template <class Read, class IsCopy>
  auto ask_owning_group(GatewayRequest request, Code if_missing, Read read, IsCopy is_copy) {
    using Value = decltype(read_reply(Code{}, read));
    const auto is_own = [&](const Value& value) { return value && !is_copy(*value); };
    const auto is_in_gap = [](const Value& value) { return api::Lookup(value).is_in_gap(); };
    std::vector<Value> found;
    for (const bool is_optional : {is_sharded_ && !needs_all_groups_, false}) {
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
    if (std::ranges::count_if(found, is_own) > 1)
      found.assign(1, refuse_shared_id(request.words[1]));
    auto chosen = std::ranges::find_if(found, is_own);
    if (chosen == found.end())
      chosen = std::ranges::find_if(found, [](const auto& value) { return !!value; });
    if (chosen == found.end()) chosen = std::ranges::find_if(found, is_in_gap);
    return chosen == found.end() ? found.front() : *chosen;
  }
  static bool is_unavailable(const Result<RespValue>& reply) {
    return !reply && reply.error().code == Code::group_unavailable;
  }
  static Error refuse_shared_id(const std::string& id);
  template <class T>
  Result<T> note_failure(Result<T> result) {
    if (!result && result.error().code == Code::io_error && failure_) failure_ = result.error();
    return result;
  }

  AccountReading remember_account(const ReplyPart& reply);
  void read_ahead();
  Result<std::vector<AccountReading>> read_all_accounts(const AccountQuery& query);

  GatewayRequest make_change(std::vector<std::string> words, std::optional<uint32_t> slot) const;
  // Sends a change of the account so that it takes effect at most once. `before` is how it was
  // read.
  Result<void> change_once(std::vector<std::string> words, const AccountId& id,
                           const Result<AccountReading>& before);
  Payment name_accounts(const Request& request);
  void add_payment_words(const Request& request, std::string& ledger, GatewayRequest& into);
  Result<GatewayRequest> make_void(const PaymentId& id);
  Result<Anchor> find_refund_anchor(const Request& request);
  Result<Anchor> find_hold_anchor(const Request& request);
  Result<Anchor> find_anchor(const Request& request);
  void add_terms_words(const Request& request, const Anchor& anchor, GatewayRequest& into);
  Result<GatewayRequest> make_step(std::span<const Request> requests);
  Result<std::vector<Receipt>> send_with_balances(std::span<const Request> requests);
  Receipt read_receipt(const ReplyPart& reply, const Request& request);
  void read_balances(const ReplyPart& balances, std::span<const Posting> postings, Receipt& into);
  Error explain_refusal(Error error, std::span<const Request> requests);
  void date_refusal(Error& error, const PaymentId& id);

  GatewayClient client_;
  const LevelOptions level_;
  AccountDirectory directory_;
  ConflictExplainer conflicts_;
  Result<void> failure_;
  bool needs_all_groups_ = false;

  // From CASBOOK.BOOK.
  std::vector<LedgerInfo> ledgers_;
  std::string best_level_;
  std::string reached_level_;
  bool is_sharded_ = false;
  bool reads_all_ = false;
  size_t request_bytes_max_ = 0;

  std::unordered_map<std::string, Result<Account>>
      found_accounts_;  // by the ID as it was asked for
  std::unordered_map<uint32_t, KnownAccount> known_accounts_;
  uint64_t account_lookups_ = 0;
  std::optional<std::string> read_ahead_cursor_{""};  // none after the last page
  bool knows_all_accounts_ = false;
};

}  // namespace casbook::cli
