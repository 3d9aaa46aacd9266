// A recorded payment as the reading commands show it.
#pragma once

#include "crossing/past_payment.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

struct PaymentForm {
  const HistoryLine* line = nullptr;  // of a statement or a history
  // Of an event: its place in its commit, and its effect on each followed account.
  std::optional<uint32_t> item{};
  std::map<uint32_t, const HistoryLine*> followed{};
  bool wants_refunded = false;
  std::optional<book::Refunded> refunded{};  // if they are known
  bool keeps_bytes = false;  // Otherwise texts are escaped if one of them is not UTF-8.
  uint32_t scale = 0;        // of `line`
  // If this is set, the payment comes from its as_info(), and the handles index its lines.
  const sharding::PastPayment* past = nullptr;
};

// Precondition: the user may read the payment.
Result<void> write_payment(Call& call, const PaymentInfo& payment, const PaymentForm& form);
// Writes the sum of each posting, or nil.
Result<void> write_refunded(Call& call, const PaymentInfo& payment, const PaymentForm& form);

// Writes a map that has the form of CASBOOK.PAYMENT as its field `payment`. It shows only the
// balances that the user may read. Precondition: the user may read the payment.
Result<void> write_payment_details(Call& call, const PaymentInfo& payment,
                                   const sharding::PastPayment* past = nullptr);
// Writes a list of those maps.
Result<void> write_payment_details(Call& call, std::span<const PaymentInfo> payments);

}  // namespace casbook::gateway
