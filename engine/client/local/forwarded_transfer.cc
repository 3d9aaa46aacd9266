#include "client/local/forwarded_transfer.h"

namespace casbook::client {

namespace {

bool is_single_payment(const book::Compound& request) {
  return !request.is_list && book::is_plain(request.terms_of(0));
}

}  // namespace

Result<void> check_forwardable(LocalTransfer& transfer) {
  if (transfer.find_voided_hold()) return {};
  const book::Compound& request = transfer.compound();
  return is_single_payment(request) ? Result<void>() : book::check_compound(request);
}

bool can_share_call(const LocalTransfer& transfer) {
  return is_one_of<Transfer>(transfer.request()) && !transfer.find_voided_hold();
}

Result<AnyAnswer> read_receipt(const LocalTransfer& transfer, Result<Receipt>& receipt) {
  return receipt ? transfer.answer({&*receipt, 1}) : transfer.explain(receipt.error());
}

api::Bytes encode_lone_call(LocalTransfer& transfer) {
  if (const auto hold = transfer.find_voided_hold()) return api::encode_call(api::VoidCall{*hold});
  const book::Compound& request = transfer.compound();
  if (is_single_payment(request)) return api::encode_call(api::PayCall{{request.payments}});
  return api::encode_call(api::call_of(request));
}

Result<AnyAnswer> read_lone_answer(LocalTransfer& transfer, const api::ForwardedCall& done) {
  if (transfer.find_voided_hold()) {
    const auto hold = done.answer<HoldInfo>();
    if (!hold) return transfer.explain(hold.error());
    return transfer.answer(*hold);
  }
  if (is_single_payment(transfer.compound())) {
    Result<Receipt> receipt = Code::outcome_unknown;
    api::read_payment_answers(done, {&receipt, 1});
    return read_receipt(transfer, receipt);
  }
  auto receipts = done.answer<api::CompoundCall::Answer>();
  return receipts ? transfer.answer(*receipts) : transfer.explain(receipts.error());
}

}  // namespace casbook::client
