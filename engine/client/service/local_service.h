// A book on this host. Its changes, in local_payments.cc, are the client's attempts. They run in a
// session that waits and forwards by itself, because the command reports an outage at once.
#pragma once

#include <deque>

#include "service/ledger_service.h"

namespace casbook::client {

class LocalService final : public service::LedgerService {
 public:
  // Fails as Book::observe() does, or as open_writer() for Access::write. Also level_unavailable.
  static Result<std::shared_ptr<LocalService>> open(const std::string& name,
                                                    const std::string& directory,
                                                    service::Access access,
                                                    const service::LevelOptions& level = {});

  const Book* local() const override;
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
  Result<void> search_payments(const service::PaymentQuery& query,
                               const service::PaymentSink& sink) override;
  Result<std::vector<HistoryLine>> read_history(Account account, Position from,
                                                uint32_t count_max) override;
  Result<void> read_statement(const AccountId& id, const service::AskedPeriod& period,
                              const service::StatementSink& sink) override;
  Result<void> await_reads() override;
  uint64_t book_number() const override;
  Result<void> check_answered() const override;
  Result<std::vector<Receipt>> submit(service::RequestStep requests, bool is_list) override;
  Result<bool> end_attempts(const PaymentId& id, const std::optional<AccountId>& payer) override;
  service::PipelineRules begin_pipelines() override;
  void submit_pipeline(std::span<const service::RequestStep> steps,
                       std::vector<Result<Receipt>>& answers) override;
  Result<void> confirm(Position position, std::chrono::milliseconds timeout) override;
  std::string reached_level() const override;
  std::vector<Result<void>> open_accounts(std::span<const AccountId> ids,
                                          const AccountOptions& options) override;
  Result<void> change(const AnyRequest& request, const service::AccountReading* before) override;
  Result<std::vector<book::FileBlock>> read_file_blocks(book::FileBlockKey first,
                                                        size_t count_max) override;
  Result<void> write_file_blocks(book::FileBlockKey first, std::string_view bytes) override;

 private:
  class View;

  LocalService(Book book, std::string name, std::string directory,
               const service::LevelOptions& level);

  Session& session();
  template <class Value>
  Result<Value> doubt_absence(Result<Value> read) const;
  bool waits_for_reads() const { return !session_ && !level_.is_memory && !level_.is_deferred; }
  Result<void> begin_reads();
  template <class Value>
  Result<Value> confirmed(Result<Value> read);
  api::PaymentSelector add_payer(api::PaymentSelector selector) const;
  Result<void> send(service::RequestStep requests, bool is_list, Until until,
                    std::span<Receipt> receipts);
  Result<void> send_stamped(service::RequestStep requests, bool is_list, Until until,
                            std::span<Receipt> receipts);
  Result<Receipt> send_step(service::RequestStep step);
  Result<Receipt> finish_step(service::RequestStep step, Result<Receipt> answer);
  void forward_together(std::span<const service::RequestStep> steps,
                        std::vector<Result<Receipt>>& answers);
  Result<BookSnapshot> take_snapshot(const service::AccountQuery& query);

  Book book_;
  const std::string name_;
  const std::string directory_;
  const service::LevelOptions level_;
  service::PaymentFinder finder_{book_};
  std::shared_ptr<api::Core> first_file_;  // of the reads, which a recovery may replace
  std::optional<Session> session_;
  Result<void> failure_;
  std::deque<LedgerInfo> used_ledgers_;

  // These are for pipelines.
  std::optional<Lease> last_guard_;
  Until sending_level_;
  Level confirming_level_ = Level::memory;
  Position durable_before_;
  std::chrono::milliseconds held_up_{0};
};

}  // namespace casbook::client
