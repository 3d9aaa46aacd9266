#include "support/ledger/transfer_draw.h"

#include <algorithm>

#include "support/dated_id.h"

namespace casbook::test {

namespace {

constexpr Amount kDrawnAmountMax = 20;  // Small amounts often meet a limit exactly.
constexpr int kPickAttempts = 8;

void add_leg_pair(LedgerTransfer& transfer, const KeptHandle& from, const KeptHandle& to,
                  Amount amount) {
  transfer.legs.push_back({from, Side::debit, amount});
  transfer.legs.push_back({to, Side::credit, amount});
}

}  // namespace

LedgerTransfer TransferDraw::draw_payment() {
  LedgerTransfer transfer = begin(PaymentKind::payment);
  for (uint64_t pairs = random.one_in(3) ? 1 + random.below(4) : 1; pairs > 0; --pairs) {
    const KeptHandle from = pick_any_handle();
    const KeptHandle to = is_odd(12) ? pick_any_handle() : pick_partner(from);
    add_leg_pair(transfer, from, to, draw_amount(kDrawnAmountMax));
  }
  if (transfer.legs.size() == 2 && transfer.legs[0].amount == 1)
    transfer.legs.push_back({pick_account(), Side::credit, 0});  // The fee rounds to zero.
  if (is_odd(30)) transfer.legs.push_back({pick_account(), Side::debit, 1});
  return transfer;
}

LedgerTransfer TransferDraw::draw_balancing() {
  LedgerTransfer transfer = begin(PaymentKind::payment);
  const KeptHandle from = pick_account();
  const KeptHandle to = pick_partner(from);
  add_leg_pair(transfer, from, to, random.one_in(2) ? INT64_MAX : draw_amount(kDrawnAmountMax));
  if (random.one_in(2)) std::swap(transfer.legs[0], transfer.legs[1]);
  transfer.terms.balanced = random.one_in(3) ? BalancedSide::credit : BalancedSide::debit;
  // Without reopenings, all accounts would end up closed.
  transfer.terms.closes_account = options.weights.close != 0 && random.one_in(5);
  return transfer;
}

LedgerTransfer TransferDraw::draw_hold() {
  if (state.open_holds.all().size() >= options.open_holds_max) return draw_capture();
  LedgerTransfer transfer = begin(PaymentKind::hold);
  transfer.legs.push_back({pick_account(), Side::debit, draw_amount(kDrawnAmountMax)});
  if (transfer.legs[0].amount == 2) transfer.legs[0].amount = 0;  // a verification
  transfer.terms.ttl = random.one_in(10) ? kHoldForever : draw_ttl(options.hold_ttl_max);
  return transfer;
}

LedgerTransfer TransferDraw::draw_capture() {
  LedgerTransfer transfer = begin(PaymentKind::capture);
  transfer.terms.related = pick_hold();
  transfer.terms.keeps_hold = random.one_in(2);
  const ModelHold* const hold = state.find_hold(transfer.terms.related);
  const KeptHandle from = hold && !is_odd(16) ? hold->account : pick_account();
  const Amount left = hold ? std::min(hold->amount - hold->captured, kDrawnAmountMax) : 1;
  for (int pairs = random.one_in(6) ? 2 : 1; pairs > 0; --pairs) {
    const KeptHandle to = pick_partner(from);
    add_leg_pair(transfer, from, to, draw_amount(left + 1));
  }
  return transfer;
}

LedgerTransfer TransferDraw::draw_hold_change() {
  LedgerTransfer transfer = begin(PaymentKind::hold_change);
  transfer.terms.related = pick_hold();
  const uint64_t form = random.below(3);
  if (form != 0) transfer.terms.amount = draw_amount(kDrawnAmountMax);
  if (form != 1) transfer.terms.ttl = draw_ttl(options.hold_ttl_max);
  return transfer;
}

LedgerTransfer TransferDraw::draw_void() {
  LedgerTransfer transfer = begin(PaymentKind::hold_void);
  transfer.terms.related = pick_hold();
  return transfer;
}

LedgerTransfer TransferDraw::draw_refund() {
  LedgerTransfer transfer = begin(PaymentKind::refund);
  std::string& id = transfer.terms.related;
  const ModelPayment* original = nullptr;
  for (int i = 0; i < kPickAttempts && !(original && original->is_refundable()); ++i) {
    id = pick_old_id();
    original = state.payments.find(id);
    if (!original || original->transfer().terms.kind != PaymentKind::refund) continue;
    id = original->transfer().terms.related;  // That payment is refunded once more.
    original = state.payments.find(id);
  }
  const uint64_t form = random.below(3);
  const Amount amount = draw_amount(kDrawnAmountMax / 3);
  if (form == 0) transfer.terms.amount = amount;
  if (form == 1 && original && original->is_refundable()) {
    const std::vector<LedgerLeg>& legs = original->transfer().legs;
    add_leg_pair(transfer, legs[1].account, legs[0].account, amount);
  }
  return transfer;
}

KeptHandle TransferDraw::pick_account() {
  for (int i = 0;; ++i) {
    const KeptHandle& kept = memory.handles[pick_index(memory.handles.size())];
    if (state.find_account(kept) || i == kPickAttempts || random.one_in(4)) return kept;
  }
}

KeptHandle TransferDraw::pick_any_handle() {
  KeptHandle kept = pick_account();
  if (!is_odd(8)) return kept;
  Account built{kept.handle.index, kept.handle.ledger};
  const uint64_t form = random.below(4);
  if (form == 0) built.index = options.accounts_max;
  if (form == 1) built.index = UINT32_MAX;
  if (form == 2) built.ledger ^= 1;
  return {built};
}

std::string TransferDraw::pick_hold() {
  const auto& open = state.open_holds.all();
  if (!open.empty() && !random.one_in(6))
    return std::next(open.begin(), static_cast<ptrdiff_t>(random.below(open.size())))->first;
  std::string id = pick_old_id();
  for (int i = 0; i < kPickAttempts && !state.find_hold(id); ++i) id = pick_old_id();
  return id;
}

Lease TransferDraw::pick_lease() {
  const auto& held = state.leases.all();
  if (!held.empty() && !random.one_in(3))
    return std::next(held.begin(), static_cast<ptrdiff_t>(random.below(held.size())))->second.lease;
  if (memory.grants.empty()) return {};
  Lease lease = memory.grants[pick_index(memory.grants.size())];
  relocate(lease);
  return lease;
}

const LedgerRequestPtr& TransferDraw::pick_sent() {
  return memory.sent[pick_index(memory.sent.size())];
}

std::chrono::milliseconds TransferDraw::draw_ttl(std::chrono::milliseconds most) {
  const auto range = static_cast<uint64_t>(most.count()) / (random.one_in(3) ? 20 : 1);
  return std::chrono::milliseconds(1 + random.below(std::max<uint64_t>(range, 1)));
}

void TransferDraw::relocate(Lease& lease) const {
  if (const std::string* const name = state.find_lease_name(lease.token))
    lease = state.leases.at(*name).lease;
}

LedgerTransfer TransferDraw::begin(PaymentKind kind) {
  LedgerTransfer transfer{.id = draw_id(), .terms = {.kind = kind}};
  if (random.one_in(4)) transfer.terms.code = static_cast<uint32_t>(random.below(1000));
  if (random.one_in(8)) transfer.terms.user_data = random.next();
  if (random.one_in(8)) transfer.terms.reference.assign(1 + random.below(kReferenceBytesMax), 'r');
  if (options.weights.lease == 0 || !random.one_in(8)) return transfer;
  transfer.guards.push_back(pick_lease());
  if (random.one_in(4)) transfer.guards.push_back(pick_lease());
  return transfer;
}

std::string TransferDraw::draw_id() {
  // Other clients of the same book can use the numbers below this one.
  constexpr uint64_t kFirstNumber = 1'000'000'000;
  constexpr int64_t kOddMinutes[] = {int64_t{-26} * 60, int64_t{-23} * 60, 10};
  const uint64_t number = kFirstNumber + memory.id_count++;
  if (options.ids == LedgerIds::dated || (options.ids == LedgerIds::mixed && random.one_in(2))) {
    const int64_t time_ms = date_ms + (is_odd(6) ? kOddMinutes[random.below(3)] * 60'000 : 0);
    const auto make_id = random.one_in(2) ? test_support::uuid_v7 : test_support::ulid;
    return make_id(time_ms, number).value.text();
  }
  constexpr size_t kPrefixBytes[] = {0, 0, 0, 0, 0, 0, 3, 3, 6, 6, 20, 60};
  return std::string(kPrefixBytes[random.below(std::size(kPrefixBytes))], 'p') +
         std::to_string(number);
}

Amount TransferDraw::draw_amount(Amount most) {
  constexpr Amount kOddAmounts[] = {0, INT64_MAX, INT64_MAX - 1, INT64_MAX / 2};
  if (is_odd(8)) return kOddAmounts[random.below(std::size(kOddAmounts))];
  return static_cast<Amount>(1 + random.below(static_cast<uint64_t>(most)));
}

KeptHandle TransferDraw::pick_partner(const KeptHandle& account) {
  for (int i = 0; i < 2 * kPickAttempts; ++i) {
    KeptHandle other = pick_account();
    if (other.handle.ledger == account.handle.ledger && other.handle != account.handle)
      return other;
  }
  return account;
}

std::string TransferDraw::pick_old_id() {
  if (memory.sent.empty()) return "never used";
  const std::vector<LedgerTransfer>& transfers = pick_sent()->transfers;
  return transfers[random.below(transfers.size())].id;
}

// Half of the picks go to the newest elements, which a crash is most likely to lose.
size_t TransferDraw::pick_index(size_t count) {
  CASBOOK_ASSERT(count > 0);
  const size_t range = random.one_in(2) ? std::min<size_t>(count, 8) : count;
  return count - 1 - random.below(range);
}

}  // namespace casbook::test
