#include "sim/support/sim_record_match.h"

#include <algorithm>
#include <cstring>

#include <casbook/log.h>

#include "book/accounts/payment_record.h"
#include "lease/layout.h"

namespace casbook::test {

namespace {

// Ledger and lease names in a simulation have at most 16 bytes, and leases have no values.
std::string read_committed_name(const SimTruth& truth, commit::Unit unit, uint32_t word) {
  const uint64_t words[] = {truth.word(unit, word), truth.word(unit, word + 1)};
  char text[sizeof words + 1] = {};
  std::memcpy(text, words, sizeof words);
  return text;
}

void read_committed_ledger(const SimTruth& truth, CommittedChange& change) {
  change.index = static_cast<uint32_t>(truth.word(truth.tables().book(), book::kLedgersOpened) - 1);
  const commit::Unit unit = truth.tables().ledger(change.index);
  change.name = read_committed_name(truth, unit, book::kLedgerName);
  change.scale = static_cast<uint8_t>(truth.word(unit, book::kLedgerInfo) >> 8);
}

void read_committed_account(const SimTruth& truth, uint64_t index, CommittedChange& change) {
  const uint64_t traits = truth.word(truth.tables().account(index), book::kTraits);
  const commit::Unit unit = truth.tables().profile(index);
  ModelProfile profile{.ledger = static_cast<uint32_t>(traits & book::kLedgerMask),
                       .code = static_cast<uint32_t>(truth.word(unit, book::kIdInfo) >> 32),
                       .frozen = static_cast<Frozen>(traits / book::kDebitsFrozen % 4),
                       .is_closed = (traits & book::kClosed) != 0};
  if (traits & book::kHasMin)
    profile.limits.min_available = static_cast<Amount>(truth.word(unit, book::kMinAvailable));
  if (traits & book::kHasMax)
    profile.limits.max_available = static_cast<Amount>(truth.word(unit, book::kMaxAvailable));
  change.index = static_cast<uint32_t>(index);
  uint64_t name[book::kAccountIdWords + 1] = {};
  for (uint32_t i = 0; i < book::kAccountIdWords; ++i)
    name[i] = truth.word(unit, book::account_id_word(i));
  change.name = reinterpret_cast<const char*>(name);
  change.profile = profile;
}

void read_committed_lease(const SimTruth& truth, commit::Unit unit, CommittedChange& change) {
  const bool is_held = truth.word(unit, lease::kHolder) != 0;
  change.name = read_committed_name(truth, unit, lease::kText);
  change.name.resize(truth.word(unit, lease::kKey) % 256);
  const bool is_grant = change.kind == commit::Kind::lease_acquire;
  change.operation_id =
      truth.word(unit, is_grant ? lease::kAcquireOperation : lease::kReleaseOperation);
  change.lease =
      ModelLease{.owner = truth.word(unit, lease::kOwnerId),
                 .lease = {unit},
                 .count = is_held ? static_cast<uint32_t>(truth.word(unit, lease::kCount)) : 0};
}

bool is_record_of_payment(const PaymentInfo& info, const ModelPayment& payment) {
  const LedgerTransfer& transfer = payment.transfer();
  const TransferTerms& terms = transfer.terms;
  const auto postings = std::span(info.postings).first(info.posting_count);
  const auto is_as_sent = [&](const Posting& posting, const LedgerLeg& leg) {
    const Amount amount = info.balanced == BalancedSide::none ? posting.amount : info.asked;
    return posting.account.index == leg.account.handle.index && posting.side == leg.side &&
           amount == leg.amount;
  };
  if (!transfer.legs.empty() && !std::ranges::equal(postings, transfer.legs, is_as_sent))
    return false;
  const Amount asked = terms.kind == PaymentKind::refund ? info.postings[0].amount : info.asked;
  if (terms.amount && *terms.amount != asked) return false;
  if (info.executed && !std::ranges::equal(std::span(info.available).first(info.posting_count),
                                           payment.receipt.available))
    return false;
  return info.id.value.text() == transfer.id && info.refusal == payment.code &&
         info.kind == terms.kind && info.balanced == terms.balanced && info.code == terms.code &&
         info.user_data[0] == terms.user_data && info.reference() == terms.reference;
}

}  // namespace

CommittedChange CommittedChange::read(const SimTruth& truth, const log::Record& record) {
  CommittedChange change{record.position, record.time_ms, record.kind,
                         book::read_payments(truth.tables(), record)};
  if (!change.payments.empty()) return change;
  if (record.kind == commit::Kind::open_ledger) read_committed_ledger(truth, change);
  const bool is_of_lease =
      record.kind == commit::Kind::lease_acquire || record.kind == commit::Kind::lease_release;
  for (const log::Change& word : std::span(record.changes).first(record.change_count)) {
    if (!word.writes()) continue;
    const uint64_t index = truth.tables().account_of(word.unit());
    if (index != UINT64_MAX) read_committed_account(truth, index, change);
    if (is_of_lease && (word.word() == lease::kHolder || word.word() == lease::kCount))
      read_committed_lease(truth, word.unit(), change);
  }
  return change;
}

bool CommittedChange::matches(const LedgerRequest& request, const ModelVerdict& verdict) const {
  if (!verdict.commits()) return false;
  if (!request.transfers.empty())
    return std::ranges::equal(payments, verdict.payments, is_record_of_payment);
  if (request.call == LedgerCall::void_hold)
    return kind == commit::Kind::hold_void && payments[0].id.value.text() == request.name;
  if (request.call == LedgerCall::open_ledger)
    return scale == request.scale && name == request.name;
  if (!request.concerns_lease()) {
    const auto& [written, account] = *verdict.accounts.begin();
    return profile == account.profile && index == written && name == account.name;
  }
  const auto& [written, held] = *verdict.leases.begin();
  const LedgerCall call =
      kind == commit::Kind::lease_acquire ? LedgerCall::try_acquire : LedgerCall::release;
  return lease && request.call == call && name == written && lease->count == held.count &&
         (held.count == 0 || lease->owner == held.owner);
}

std::string CommittedChange::describe() const {
  return std::string("the ") + record_kind_name(static_cast<RecordKind>(kind)) + " of '" +
         (payments.empty() ? name : payments[0].id.value.text()) + "' at lsn " +
         std::to_string(position.lsn());
}

}  // namespace casbook::test
