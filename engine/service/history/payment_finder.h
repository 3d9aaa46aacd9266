// Runs the search of api/payment_search.h on the journal's files, so it works without a daemon.
#pragma once

#include "history/book_history.h"

namespace casbook::service {

// What `casbook payment show` tells of a payment.
struct PaymentReport {
  api::FoundPayment found;
  std::vector<std::optional<std::string>> lease_names{};  // of found.guards, where known
  // For each posting. It is absent if the book has discarded these sums, or has only some.
  std::optional<std::array<Amount, kPaymentPostingsMax>> refunded{std::in_place};
};

// Opens the history only if the ring lacks the payment, and asks the daemon if that fails. Its
// calls block, and it is for one thread.
class PaymentFinder final : api::HistorySource {
 public:
  // `timeout` limits each search.
  explicit PaymentFinder(const Book& book,
                         std::chrono::milliseconds timeout = std::chrono::hours(24))
      : book_(book), timeout_(timeout) {}

  Result<api::FoundPayment> find(const api::PaymentSelector& selector,
                                 const Result<PaymentInfo>& known);
  Result<api::FoundPayment> find(const api::PaymentSelector& selector) {
    return find(selector, api::look_up(book_, selector.id, selector.slot));
  }
  Result<PaymentReport> report(api::PaymentSelector selector);

 private:
  Result<LogRecord> fetch(const PaymentId& id, Position position) override;
  Result<api::FoundPayment> search(const PaymentId& id) override;
  Result<void> open_history(bool awaits_tail);
  std::optional<std::string> find_lease_name(const Lease& guard);

  const Book& book_;
  const std::chrono::milliseconds timeout_;
  std::shared_ptr<api::Core> core_;
  std::optional<history::BookHistory> history_;
  book::PayerSlot slot_;  // of the last selector
};

}  // namespace casbook::service
