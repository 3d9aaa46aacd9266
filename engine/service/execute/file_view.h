// Resolves names and finds payments in one file of a book, for one attempt.
#pragma once

#include <forward_list>

#include "api/fetched_payments.h"
#include "api/history_client.h"
#include "service/execute/account_changes.h"
#include "service/requests/resolver.h"

namespace casbook::service {

class FileView final : public BookView, public AccountSource, private api::HistorySource {
 public:
  // With a `search_time` of 0, the view never blocks, and is postponed if it needs the history.
  // It looks into `fetched`, which is of the same file, before it asks the daemon for a record.
  FileView(const Book& book, const api::Core& core, bool is_forwarded,
           std::chrono::milliseconds search_time, const api::FetchedPayments* fetched = nullptr)
      : book_(book),
        core_(core),
        is_forwarded_(is_forwarded),
        search_time_(search_time),
        fetched_(fetched) {}

  const Book& book() const override { return book_; }
  Result<uint32_t> find_scale(const std::string& ledger) override;
  Result<const LedgerInfo*> find_ledger(std::string_view name) override;
  Result<Account> find_account(const NamedPosting& posting) override;
  Result<AccountInfo> describe_account(const std::string& id) override;
  Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) override;
  bool is_postponed() const override { return is_postponed_; }
  bool must_see_related(const NamedRequest& request) const override {
    return request.amount.has_value();
  }

 private:
  template <class T>
  Result<T> if_settled(Result<T> found) const;
  Result<void> expect_history();
  Result<LogRecord> fetch(const PaymentId& id, Position position) override;
  Result<api::FoundPayment> search(const PaymentId& id) override;

  const Book& book_;
  const api::Core& core_;
  const bool is_forwarded_;
  const std::chrono::milliseconds search_time_;
  const api::FetchedPayments* const fetched_;
  bool is_postponed_ = false;
  std::optional<LedgerInfo> first_ledger_;  // needs no allocation
  std::forward_list<LedgerInfo> other_ledgers_;
};

}  // namespace casbook::service
