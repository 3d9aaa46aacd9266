// Recorded payments as answers, with names in place of handles. The sender must be allowed to read
// them.
#pragma once

#include <casbook/client_answers.h>

#include "api/subscription_pages.h"

namespace casbook::service {

// Returns the payment without its postings and effects.
client::PaymentView view_head(const PaymentInfo& payment);
client::Effect view_effect(std::string account, uint32_t scale, const HistoryLine& line);

// Reads each ledger only once for a page of payments.
class PaymentViewer {
 public:
  explicit PaymentViewer(const api::Core& core) : core_(core) {}

  Result<client::PaymentView> view(const PaymentInfo& payment);
  Result<void> add_effect(uint32_t account, const HistoryLine& line, client::PaymentView& into);

 private:
  // The pointer is valid until the next call.
  Result<const LedgerInfo*> find_ledger_of(uint32_t account);
  std::string name_account(uint32_t account) const { return core_.accounts.id_at(account).text(); }

  const api::Core& core_;
  std::vector<LedgerInfo> ledgers_;
};

// Gives each posting the sum that has been refunded of it, if those are known.
void add_refunded(const std::optional<std::array<Amount, kPaymentPostingsMax>>& sums,
                  client::PaymentView& into);

// Returns the payments of a statement, each with its effect on the account.
Result<std::vector<client::PaymentView>> view_lines(const api::Core& core, Account account,
                                                    std::span<const HistoryLine> lines);
// Returns the page of a subscription.
Result<client::PaymentPage> view_scanned(const api::Core& core, const api::ScannedPayments& found);

}  // namespace casbook::service
