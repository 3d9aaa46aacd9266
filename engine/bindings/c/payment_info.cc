#include "c/payment_info.h"

namespace casbook::bindings {

static_assert(CASBOOK_KIND_HOLD_MOVE == static_cast<int>(PaymentKind::hold_move));

namespace {

// The short field gets an ID that the book takes for the same, never a part of one.
template <class ShortField, class WholeField>
void put_id(ShortField& short_field, WholeField& whole_field, const ExternalId& id) {
  const std::string text = id.text();
  put_text(whole_field, text);
  put_text(short_field, id.has_digest() ? id.canonical().text() : text);
}

uint32_t flags_of(const PaymentInfo& info) {
  uint32_t flags = 0;
  if (info.keeps_hold) flags |= CASBOOK_KEEPS_HOLD;
  if (info.balanced == BalancedSide::debit) flags |= CASBOOK_BALANCES_DEBIT;
  if (info.balanced == BalancedSide::credit) flags |= CASBOOK_BALANCES_CREDIT;
  if (info.closes_account) flags |= CASBOOK_CLOSES_ACCOUNT;
  return flags;
}

// Sets the fields that PaymentTerms and PaymentInfo have in common.
template <class Terms>
void set_flags(Terms& terms, uint32_t flags, const char* argument) {
  constexpr uint32_t kBothSides = CASBOOK_BALANCES_DEBIT | CASBOOK_BALANCES_CREDIT;
  expect(flags < 2 * CASBOOK_CLOSES_ACCOUNT && (flags & kBothSides) != kBothSides, argument,
         "only CASBOOK_KEEPS_HOLD, CASBOOK_CLOSES_ACCOUNT and one of CASBOOK_BALANCES_*");
  terms.keeps_hold = (flags & CASBOOK_KEEPS_HOLD) != 0;
  terms.closes_account = (flags & CASBOOK_CLOSES_ACCOUNT) != 0;
  if (flags & CASBOOK_BALANCES_DEBIT) terms.balanced = BalancedSide::debit;
  if (flags & CASBOOK_BALANCES_CREDIT) terms.balanced = BalancedSide::credit;
}

}  // namespace

Posting posting_of(const HandleTable& handles, const casbook_posting& posting) {
  const auto& [account, side, amount] = posting;
  expect(side == CASBOOK_DEBIT || side == CASBOOK_CREDIT, "side",
         "CASBOOK_DEBIT or CASBOOK_CREDIT");
  return {handles.from_c(account), side == CASBOOK_DEBIT ? Side::debit : Side::credit, amount};
}

PaymentTerms terms_in(const HandleTable& handles, const casbook_request& request) {
  expect(request.kind <= CASBOOK_KIND_HOLD_CHANGE, "request.kind", "one of CASBOOK_KIND_*");
  expect(request.unused == 0, "request.unused", "0");
  PaymentTerms terms{.kind = static_cast<PaymentKind>(request.kind),
                     .ttl = hold_ttl_of(request.ttl_ms)};
  set_flags(terms, request.flags, "request.flags");
  if (request.related) terms.related = {id_of(request.related, "request.related")};
  if (request.amount) terms.amount = *request.amount;
  if (request.original)
    terms.original = original_of(handles, take(request.original, "request.original"));
  return terms;
}

casbook_payment_info info_for_c(HandleTable& handles, const PaymentInfo& info) {
  casbook_payment_info ours{
      .size = sizeof ours,
      .refusal = info.executed ? 0 : static_cast<uint32_t>(info.refusal),
      .kind = static_cast<uint32_t>(info.kind),
      .code = info.code,
      .position = info.position.value,
      .posting_count = info.posting_count,
      .user_data = {info.user_data[0], info.user_data[1]},
      .time_ms = info.time_ms,
      .incarnation = info.incarnation,
      .flags = flags_of(info),
      .ttl_ms = info.ttl == kHoldForever ? int64_t{CASBOOK_FOREVER} : info.ttl.count(),
      .asked = info.asked};
  for (uint32_t i = 0; i < info.posting_count; ++i) {
    const auto& [account, side, amount] = info.postings[i];
    ours.postings[i] = {handles.for_c(account), CASBOOK_DEBIT + static_cast<uint64_t>(side),
                        amount};
    put_text(ours.remote_accounts[i], info.remote_accounts[i].data());
  }
  put_id(ours.id, ours.whole_id, info.id.value);
  put_id(ours.related, ours.whole_related, info.related.value);
  put_text(ours.reference, info.reference());
  put_text(ours.user, info.user());
  put_text(ours.counterparty, info.counterparty.account.value.text());
  return ours;
}

PaymentInfo original_of(const HandleTable& handles, const casbook_payment_info& theirs) {
  expect(theirs.posting_count <= kPaymentPostingsMax && theirs.kind <= UINT8_MAX, "original",
         "an unchanged result of casbook_lookup()");
  const auto text_in = [](const auto& field) {
    return std::string_view(field, strnlen(field, sizeof field));
  };
  PaymentInfo info{.id = *PaymentId::parse(text_in(theirs.whole_id)),
                   .executed = theirs.refusal == 0,
                   .position = {theirs.position},
                   .time_ms = theirs.time_ms,
                   .record_held = theirs.posting_count != 0,
                   .posting_count = static_cast<uint32_t>(theirs.posting_count),
                   .code = theirs.code,
                   .user_data = {theirs.user_data[0], theirs.user_data[1]},
                   .kind = static_cast<PaymentKind>(theirs.kind),
                   .incarnation = theirs.incarnation,
                   .asked = theirs.asked};
  set_flags(info, theirs.flags, "original.flags");
  for (uint32_t i = 0; i < info.posting_count; ++i)
    info.postings[i] = posting_of(handles, theirs.postings[i]);
  if (theirs.whole_related[0] != 0) info.related = *PaymentId::parse(text_in(theirs.whole_related));
  text_in(theirs.reference).copy(info.reference_bytes.data(), kReferenceBytesMax);
  return info;
}

}  // namespace casbook::bindings
