#include "client/calls/capture_debit.h"

#include "client/calls/resolution.h"

namespace casbook::client {

namespace {

size_t find_capture_without_debit(const AnyRequest& request) {
  const auto transfers = transfers_of(request);
  const auto found = std::ranges::find_if(transfers, [](auto& one) { return lacks_debit(one); });
  CASBOOK_ASSERT(found != transfers.end());
  return static_cast<size_t>(found - transfers.begin());
}

// Returns the hold's account with its ledger, or nothing if the ID names no hold.
std::optional<PostingView> find_held_account(const AnyAnswer& answer) {
  if (const auto* const hold = std::get_if<HoldView>(&answer))
    return PostingView{Side::debit, hold->account, hold->ledger, hold->scale};
  const auto& placed = std::get<PaymentView>(answer);
  if (placed.refusal || placed.kind != PaymentKind::hold || placed.postings.empty())
    return std::nullopt;
  return placed.postings[0];
}

Error missing_hold_of(const Transfer& capture) {
  return base::error_of(Code::hold_missing, "hold " + base::quoted(capture.related));
}

Result<void> add_capture_debit(Transfer& capture, const PostingView& held) {
  if (capture.postings.size() >= kPaymentPostingsMax)
    return base::bad_argument("postings: expected at most 7 credits in a capture");
  Amount total = 0;
  for (const Transfer::Leg& credit : capture.postings) {
    const std::string& ledger = credit.ledger.empty() ? capture.ledger : credit.ledger;
    if (ledger != held.ledger)
      return base::error_of(Code::ledger_mismatch, "a credit is in " + ledger + ", but hold " +
                                                       base::quoted(capture.related) + " is in " +
                                                       held.ledger);
    const auto* const decimal = std::get_if<std::string>(&credit.amount);
    const Result<Amount> units =
        decimal ? parse_posted_amount(*decimal, held.scale) : std::get<Amount>(credit.amount);
    if (!units) return units.error();
    if (__builtin_add_overflow(total, *units, &total))
      return base::bad_argument("postings: expected credits whose sum fits into 63 bits");
  }
  capture.postings.insert(capture.postings.begin(),
                          {Side::debit, held.account, total, held.ledger});
  return {};
}

}  // namespace

AnyRequest make_hold_lookup(const AnyRequest& request) {
  const Transfer& capture = transfers_of(request)[find_capture_without_debit(request)];
  return ReadHold{capture.related, capture.payer};
}

AfterHoldLookup apply_hold_lookup(const Request& lookup, Request& request) {
  CASBOOK_ASSERT(lookup.outcome && !request.refusal);
  const Resolved<AnyAnswer>& found = *lookup.outcome;
  const auto* const first = std::get_if<ReadHold>(&lookup.asked);
  if (found.must_retry() || (first && found.resolution == Resolution::unresolved))
    return {.outcome = found};
  if (first && !found && found.error().code == Code::hold_missing)
    return {.next_lookup = FindPayment{first->id, first->payer}};

  const size_t index = find_capture_without_debit(request.asked);
  auto* const list = std::get_if<Linked>(&request.asked);
  Transfer& capture = list ? list->transfers[index] : std::get<Transfer>(request.asked);
  Result<void> added = first && !found ? found.error() : missing_hold_of(capture);
  if (const auto held = found ? find_held_account(*found) : std::nullopt)
    added = add_capture_debit(capture, *held);
  // Like any refusal, this one is final only if no earlier attempt has used the ID.
  if (!added) request.refusal = list ? service::at_member(added.error(), index) : added.error();
  return {};
}

}  // namespace casbook::client
