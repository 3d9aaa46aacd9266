// The model's rules for the form of a request, its payment IDs and its guards, from
// engine/docs/payments.md.
#include <algorithm>

#include "support/ledger/ledger_rules.h"

namespace casbook::test {

namespace {

constexpr int64_t kModelFutureMs = 60'000;

bool is_well_formed_transfer(const LedgerTransfer& transfer, bool is_plain) {
  const std::vector<LedgerLeg>& legs = transfer.legs;
  const TransferTerms& terms = transfer.terms;
  if (terms.amount.value_or(1) <= 0 || legs.size() > kPaymentPostingsMax) return false;
  std::map<uint32_t, ModelSum> sums;
  std::map<uint32_t, uint32_t> ledgers;
  for (const LedgerLeg& leg : legs) {
    const Account handle = leg.account.handle;
    const uint32_t ledger = ledgers.try_emplace(handle.index, handle.ledger).first->second;
    if (leg.amount < 0 || (is_plain && ledger != handle.ledger)) return false;
    sums[handle.ledger] += leg.side == Side::credit ? leg.amount : -leg.amount;
  }
  if (terms.kind == PaymentKind::hold) return legs.size() == 1;
  if (!legs.empty() && std::ranges::count(legs, 0, &LedgerLeg::amount) == std::ssize(legs))
    return false;
  if (terms.balanced != BalancedSide::none &&
      legs.at(0).account.handle == legs.at(1).account.handle)
    return false;
  return std::ranges::all_of(sums, [](const auto& sum) { return sum.second == 0; });
}

// A refusal is repeated in whichever ledger.
bool has_same_content(const ModelPayment& known, const LedgerTransfer& again) {
  const LedgerTransfer& first = known.transfer();
  const auto is_same = [&](const LedgerLeg& a, const LedgerLeg& b) {
    if (known.code == Code{} && a.account.handle.ledger != b.account.handle.ledger) return false;
    return a.account.handle.index == b.account.handle.index && a.side == b.side &&
           a.amount == b.amount;
  };
  return first.terms == again.terms && std::ranges::equal(first.legs, again.legs, is_same);
}

bool is_id_from_future(const std::string& text, const ModelTime& now) {
  const ExternalId id = *ExternalId::parse(text);
  if (id.kind() == ExternalId::Kind::uuid) return false;
  return id.own_time_ms() > now.date_ms + kModelFutureMs;
}

ModelVerdict refuse_with_any_of(std::set<Code> codes) {
  CASBOOK_ASSERT(!codes.empty());
  ModelVerdict verdict = ModelVerdict::of(*codes.begin());
  verdict.other_codes = std::move(codes);
  return verdict;
}

std::set<Code> judge_request_form(const ModelState& state, const LedgerRequest& request) {
  std::set<Code> codes;
  for (const LedgerTransfer& transfer : request.transfers) {
    if (!is_well_formed_transfer(transfer, request.is_plain_payment()))
      codes.insert(Code::bad_argument);
    for (const LedgerLeg& leg : transfer.legs)
      if (!leg.account.name.empty() && !state.find_account(leg.account))
        codes.insert(Code::account_missing);
  }
  return codes;
}

// A retry must have the same content, and all its IDs must have been recorded by one commit.
ModelVerdict judge_retry(const ModelState& state, const LedgerRequest& request,
                         const ModelPayment& known) {
  LedgerAnswer answer{.position = known.position,
                      .time_ms = known.time_ms,
                      .is_recorded = true,
                      .is_replayed = true};
  for (uint32_t i = 0; i < request.transfers.size(); ++i) {
    const ModelPayment* const first = state.payments.find(request.transfers[i].id);
    if (!first || first->position != known.position ||
        !has_same_content(*first, request.transfers[i]))
      return ModelVerdict::of(Code::payment_conflict);
    if (first->code == Code{}) {
      answer.receipts.push_back(first->receipt);
    } else if (i == 0 || first->code != Code::linked_refused) {
      answer.code = first->code;
      answer.refused_member = i;
    }
  }
  return {.answer = std::move(answer)};
}

}  // namespace

ModelVerdict judge_transfers(const ModelState& state, const LedgerRequestPtr& request,
                             const ModelTime& now) {
  CASBOOK_ASSERT(!request->transfers.empty());
  std::set<Code> codes = judge_request_form(state, *request);
  if (!codes.empty()) return refuse_with_any_of(codes);
  for (const LedgerTransfer& transfer : request->transfers) {
    if (const ModelPayment* const known = state.payments.find(transfer.id))
      return judge_retry(state, *request, *known);
    if (is_id_from_future(transfer.id, now)) codes.insert(Code::payment_from_future);
    for (const Lease& guard : transfer.guards) codes.insert(state.judge_token(guard));
  }
  codes.erase(Code{});
  ModelVerdict verdict = judge_money(state, request, now);
  if (codes.empty()) return verdict;
  // The manual orders the refusals only for a plain payment.
  if (request->is_plain_payment()) return ModelVerdict::of(*codes.begin());
  if (!verdict.commits()) codes.insert(verdict.answer.code);
  codes.merge(verdict.other_codes);
  return refuse_with_any_of(codes);
}

}  // namespace casbook::test
