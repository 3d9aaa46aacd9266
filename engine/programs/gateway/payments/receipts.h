// Writes the reply to a payment.
#pragma once

#include "gateway/commands/call.h"
#include "service/requests/named_request.h"

namespace casbook::gateway {

using service::NamedPosting;
using service::NamedRequest;

// Adds to a receipt the amount of a balancing payment, and the balances that its user may read. It
// can outlive the request.
class ReceiptDetails {
 public:
  // Precondition: the call has entered the book, and the request is resolved.
  ReceiptDetails(const Call& call, const NamedRequest& request, bool wants_balances);

  uint32_t count_fields() const { return wants_balances_ + scale_.has_value(); }
  // Adds the amount of a balancing payment, if it is known.
  void complete(client::Paid& paid, const Receipt& receipt) const;
  // Writes nil for what is lost with the payment's record.
  void write(Reply& reply, const Receipt& receipt) const;

 private:
  void write_balances(Reply& reply, const api::Core& core, const PaymentInfo& payment) const;

  std::shared_ptr<const Book> book_;  // A late answer may find its record in the next file.
  std::shared_ptr<const User> user_;
  PaymentId id_;
  std::optional<uint32_t> slot_;
  bool wants_balances_;
  std::optional<uint32_t> scale_;
  Position earlier_position_;
  std::optional<Amount> earlier_amount_;
};
// Null for a plain receipt.
using WantedDetails = std::shared_ptr<const ReceiptDetails>;

client::Paid view_receipt(const Receipt& receipt, const WantedDetails& details);
// Returns its position, unless a replay may have brought that from another group.
inline Position find_own_position(const Receipt& receipt, uint32_t group) {
  return receipt.replayed && group != 0 ? Position{} : receipt.position;
}

// `group` is the group of its position in a sharded deployment, and otherwise 0.
void write_receipt(Reply& reply, const Receipt& receipt, Level level, uint32_t group,
                   const WantedDetails& details);

Result<void> answer_payment(Call& call, const Result<Receipt>& receipt,
                            const WantedDetails& details);

}  // namespace casbook::gateway
