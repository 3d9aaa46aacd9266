#include "client/local/forwarded_transfer.h"

namespace casbook::client {

namespace {

bool is_single_payment(const book::Compound& request) {
  return !request.is_list && book::is_plain(request.terms_of(0));
}

}  // namespace

Result<api::CallPtr> forward_transfer(LocalTransfer& transfer, api::Caller& caller,
                                      api::CallOptions options) {
  if (const auto hold = transfer.find_voided_hold())
    return caller.submit(api::VoidCall{*hold}, options);
  const book::Compound& request = transfer.compound();
  options.may_precede_book = !reads_related(transfer.request());
  if (is_single_payment(request)) return caller.submit(api::PayCall{{request.payments}}, options);
  // A request that breaks the limits cannot be encoded for the leader.
  if (auto sound = book::check_compound(request); !sound) return sound.error();
  return caller.submit(api::call_of(request), options);
}

Result<AnyAnswer> read_forwarded(LocalTransfer& transfer, const api::ForwardedCall& done) {
  if (transfer.find_voided_hold()) {
    const auto hold = done.answer<HoldInfo>();
    if (!hold) return transfer.explain(hold.error());
    return transfer.answer(*hold);
  }
  if (is_single_payment(transfer.compound())) {
    Result<Receipt> receipt = Code::outcome_unknown;
    api::read_payment_answers(done, {&receipt, 1});
    return receipt ? transfer.answer({&*receipt, 1}) : transfer.explain(receipt.error());
  }
  auto receipts = done.answer<api::CompoundCall::Answer>();
  return receipts ? transfer.answer(*receipts) : transfer.explain(receipts.error());
}

}  // namespace casbook::client
