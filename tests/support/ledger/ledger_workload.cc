#include "support/ledger/ledger_workload.h"

#include <algorithm>

#include "support/ledger/transfer_draw.h"

namespace casbook::test {

namespace {

constexpr const char* kWorkloadLedgers[] = {"EUR", "USD", "CHF"};

// Returns one of the choices, each as often as its weight says.
template <class Choice>
Choice pick_by_weight(Random& random, std::initializer_list<std::pair<uint32_t, Choice>> choices) {
  uint64_t sum = 0;
  for (const auto& choice : choices) sum += choice.first;
  CASBOOK_ASSERT(sum > 0);
  const auto* picked = choices.begin();
  for (uint64_t at = random.below(sum); at >= picked->first; ++picked) at -= picked->first;
  return picked->second;
}

struct RequestDraw : TransferDraw {
  LedgerRequest draw_request() {
    if (!state.ledgers.find(kWorkloadLedgers[0])) return draw_ledger();
    if (memory.handles.size() < 2 ||
        state.accounts.all().size() < std::min(options.accounts_max, 4U))
      return draw_opening();
    const LedgerWeights& weights = options.weights;
    const uint32_t singles = weights.payment + weights.hold + weights.capture +
                             weights.change_hold + weights.void_hold + weights.refund +
                             weights.balancing;
    const auto draw = pick_by_weight<LedgerRequest (RequestDraw::*)()>(
        random, {{weights.open_ledger, &RequestDraw::draw_ledger},
                 {weights.open_account, &RequestDraw::draw_opening},
                 {weights.limits, &RequestDraw::draw_limit_change},
                 {weights.freeze, &RequestDraw::draw_freeze},
                 {weights.close, &RequestDraw::draw_closure},
                 {singles, &RequestDraw::draw_single},
                 {weights.expire_holds, nullptr},
                 {weights.linked, &RequestDraw::draw_list},
                 {weights.lease, &RequestDraw::draw_lease_call},
                 {weights.retry, &RequestDraw::draw_retry},
                 {weights.conflict, &RequestDraw::draw_conflict}});
    return draw ? (this->*draw)() : LedgerRequest{LedgerCall::expire_holds};
  }

  LedgerRequest draw_ledger() {
    const std::string name = kWorkloadLedgers[random.below(options.ledgers_max)];
    const bool is_conflicting = state.ledgers.find(name) && random.one_in(3);
    return {.call = LedgerCall::open_ledger, .name = name, .scale = is_conflicting ? 3U : 2U};
  }

  static AccountLimits draw_limits(Random& source) {
    constexpr Amount kMinima[] = {0, 0, -10, -100, 5};
    constexpr Amount kMaxima[] = {4, 40, 40, 400, -3};
    AccountLimits limits = kNoLimits;
    if (source.one_in(2)) limits.min_available = kMinima[source.below(std::size(kMinima))];
    if (source.one_in(5)) limits.max_available = kMaxima[source.below(std::size(kMaxima))];
    return limits;
  }

  // The properties mostly follow from the name, so that a second opening is often a repetition.
  LedgerRequest draw_opening() {
    const uint64_t number = random.below(options.accounts_max);
    Random source(random.one_in(3) ? random.next() : number);
    const uint64_t ledger = source.one_in(2) ? source.below(options.ledgers_max) : 0;
    return {.call = LedgerCall::open_account,
            .name = "client " + std::string(number % 3 == 2 ? 52 : 0, 'x') + std::to_string(number),
            .opening = {.ledger = kWorkloadLedgers[ledger],
                        .limits = draw_limits(source),
                        .code = static_cast<uint32_t>(source.below(2))}};
  }

  LedgerRequest begin_change(LedgerCall call, const KeptHandle& kept) {
    LedgerRequest request{.call = call, .account = kept};
    const ModelAccount* const account = state.find_account(kept);
    if (account && random.one_in(6))
      request.unchanged_since = Position{account->changed.value - random.below(2)};
    return request;
  }

  // Prefers an account with that condition, so that few accounts stay frozen or closed for long.
  template <class Condition>
  KeptHandle pick_account_with(Condition condition) {
    for (int i = 0; i < 16; ++i) {
      KeptHandle kept = pick_account();
      const ModelAccount* const account = state.find_account(kept);
      if (account && condition(account->profile)) return kept;
    }
    return pick_any_handle();
  }

  LedgerRequest draw_limit_change() {
    LedgerRequest request = begin_change(LedgerCall::change_account, pick_any_handle());
    request.change.limits = draw_limits(random);
    if (random.one_in(3)) request.change.code = static_cast<uint32_t>(random.below(1000));
    return request;
  }

  LedgerRequest draw_freeze() {
    const auto is_frozen = [](const ModelProfile& profile) { return profile.frozen != Frozen::no; };
    LedgerRequest request = begin_change(LedgerCall::change_account, pick_account_with(is_frozen));
    request.change.frozen =
        random.one_in(2) ? Frozen::no : static_cast<Frozen>(1 + random.below(3));
    return request;
  }

  LedgerRequest draw_closure() {
    if (random.one_in(2)) return begin_change(LedgerCall::close_account, pick_any_handle());
    const auto is_closed = [](const ModelProfile& profile) { return profile.is_closed; };
    return begin_change(LedgerCall::reopen_account, pick_account_with(is_closed));
  }

  LedgerTransfer draw_member(uint32_t payment_weight) {
    const LedgerWeights& weights = options.weights;
    const auto draw = pick_by_weight<LedgerTransfer (TransferDraw::*)()>(
        random, {{payment_weight, &TransferDraw::draw_payment},
                 {weights.hold, &TransferDraw::draw_hold},
                 {weights.capture, &TransferDraw::draw_capture},
                 {weights.change_hold, &TransferDraw::draw_hold_change},
                 {weights.void_hold, &TransferDraw::draw_void},
                 {weights.refund, &TransferDraw::draw_refund},
                 {weights.balancing, &TransferDraw::draw_balancing}});
    return (this->*draw)();
  }

  LedgerRequest draw_single() {
    const LedgerTransfer transfer = draw_member(options.weights.payment);
    if (transfer.terms.kind == PaymentKind::hold_void && random.one_in(2))
      return {.call = LedgerCall::void_hold, .name = transfer.terms.related};
    return {.call = LedgerCall::submit, .transfers = {transfer}};
  }

  LedgerRequest draw_list() {
    LedgerRequest request{LedgerCall::submit_linked};
    for (uint64_t left = 1 + random.below(4); left > 0; --left)
      request.transfers.push_back(draw_member(options.weights.payment + 1));
    return request;
  }

  LedgerRequest draw_lease_call() {
    LedgerRequest request{.call = LedgerCall::try_acquire,
                          .ttl = draw_ttl(options.lease_ttl_max),
                          .owner = 1 + random.below(2),
                          .is_bound = options.binds_leases};
    if (memory.grants.empty() || random.one_in(2)) {
      request.name = "lease " + std::to_string(random.below(3));
    } else {
      request.call = random.one_in(2) ? LedgerCall::renew : LedgerCall::release;
      request.lease = pick_lease();
    }
    return request;
  }

  LedgerRequest draw_retry() {
    if (memory.sent.empty()) return draw_list();
    LedgerRequest request = *pick_sent();
    for (LedgerTransfer& transfer : request.transfers) {
      if (random.one_in(4)) transfer.guards.clear();  // Guards are not content.
      for (Lease& guard : transfer.guards) relocate(guard);
    }
    return request;
  }

  LedgerRequest draw_conflict() {
    LedgerRequest request = draw_retry();
    LedgerTransfer& transfer = request.transfers[random.below(request.transfers.size())];
    const uint64_t form = random.below(7);
    if (form == 0) ++transfer.terms.code;
    if (form == 1) ++transfer.terms.user_data;
    if (form == 2) transfer.terms.reference = "another";
    if (form == 3) std::ranges::reverse(transfer.legs);
    if (form == 4) change_amounts(transfer);
    if (form == 5) transfer = {.id = transfer.id, .legs = draw_payment().legs};
    if (form == 6 && request.transfers.size() < 4) {
      request.call = LedgerCall::submit_linked;
      request.transfers.push_back(draw_payment());
    }
    return request;
  }

  static void change_amounts(LedgerTransfer& transfer) {
    for (LedgerLeg& leg : transfer.legs) leg.amount = leg.amount % 7 + 1;
    if (transfer.terms.amount) transfer.terms.amount = *transfer.terms.amount % 7 + 1;
  }
};

}  // namespace

LedgerRequestPtr LedgerWorkload::draw(const ModelState& state, int64_t date_ms) {
  CASBOOK_ASSERT(options_.accounts_max >= 2);
  CASBOOK_ASSERT(options_.ledgers_max >= 1 && options_.ledgers_max <= std::size(kWorkloadLedgers));
  const uint64_t id_count = memory_.id_count;
  RequestDraw source{{options_, state, memory_, random_, date_ms}};
  auto request = std::make_shared<const LedgerRequest>(source.draw_request());
  if (memory_.id_count != id_count && !request->transfers.empty()) memory_.sent.push_back(request);
  return request;
}

void LedgerWorkload::learn(const LedgerRequest& request, const LedgerAnswer& answer) {
  if (answer.code != Code{}) return;
  if (request.call == LedgerCall::try_acquire) memory_.grants.push_back(answer.lease);
  if (request.call != LedgerCall::open_account) return;
  const bool is_known = std::ranges::any_of(memory_.handles, [&](const KeptHandle& kept) {
    return kept.handle == answer.account && kept.name == request.name;
  });
  if (!is_known) memory_.handles.push_back({answer.account, request.name, request.opening.ledger});
}

}  // namespace casbook::test
