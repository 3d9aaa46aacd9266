// A book on this host.
#pragma once

#include "cli/book_client.h"

namespace casbook::cli {

class LocalBook final : public BookClient {
 public:
  // Fails as Book::observe() does, or as open_writer() for Access::write.
  static Result<std::shared_ptr<LocalBook>> open(const std::string& name, const Common& common,
                                                 Access access, const LevelOptions& level = {});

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

 private:
  LocalBook(Book book, std::string name, Common common, const LevelOptions& level);

  Session& session();
  Sender make_sender();
  Result<BookSnapshot> take_snapshot(const AccountQuery& query);

  Book book_;
  const std::string name_;
  const Common common_;
  const LevelOptions level_;
  lookup::PaymentFinder finder_{book_, name_, common_.directory};
  const LevelWait wait_{book_, name_, common_.directory, level_};
  std::optional<Session> session_;
  Result<void> failure_;
};

}  // namespace casbook::cli
