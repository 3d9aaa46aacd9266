// The parts of commits that both groups of a crossing make.
#include "crossing/crossings.h"

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/pay/refunded_sums.h"
#include "crossing/transit.h"

namespace casbook::sharding {

Result<void> Crossings::begin_attempt(const book::PeerIdentity& identity) {
  set_.clear();
  slots_.begin();
  slots_.add_to(set_);
  return book::SlotTable(store_).check_current(identity);
}

Result<Payment> Crossings::resolve(const Credit& credit, std::span<const CreditLine> lines,
                                   bool is_target) {
  CASBOOK_ASSERT(lines.size() <= kPaymentPostingsMax);
  Payment payment = credit.make_head();
  std::array<Account, kPaymentPostingsMax> handles;
  for (const bool is_own : {true, false})
    for (size_t i = 0; i < lines.size(); ++i) {
      if ((lines[i].is_of_target == is_target) != is_own) continue;
      const auto account = resolve_account(lines[i], is_own);
      if (!account) return account.error();
      handles[i] = *account;
    }
  for (size_t i = 0; i < lines.size(); ++i)
    payment.add({handles[i], lines[i].side, lines[i].amount});
  return payment;
}

Result<Account> Crossings::resolve_account(const CreditLine& line, bool is_own) {
  const auto ledger = accounts_.find_ledger(line.ledger);
  const bool has_ledger = ledger && ledger->scale == line.scale;
  if (!is_own && has_ledger) return transits_.open(ledger->index);
  if (!is_own) return base::error_of(Code::ledger_missing, "ledger " + base::quoted(line.ledger));
  const auto account = accounts_.find({line.account});
  if (account && has_ledger && ledger->index == account->ledger &&
      slots_.admit_account(account->index))
    return *account;
  return base::error_of(Code::account_missing, "account " + base::quoted(line.account.text()));
}

book::CrossingNote Crossings::make_note(const Credit& credit, std::span<const CreditLine> lines,
                                        uint32_t peer, bool is_target) {
  const ExternalId party = is_target ? credit.payer : credit.payee;
  book::CrossingNote note{{{party}, peer}, credit.attempt, credit.content, credit.payer_debit};
  if (!credit.is_whole()) return note;
  note.details = credit.unpack_details().pack(credit.kind(), is_target);
  for (size_t i = 0; i < lines.size(); ++i)
    if (lines[i].is_of_target != is_target) note.remote_accounts[i] = &lines[i].account;
  return note;
}

// The available balance is written even if it stays, because a statement reads it from the record.
Result<void> Crossings::add_funds(uint32_t account, book::WideAmount net, Amount held_change) {
  const book::WideAmount change = net - held_change;
  if (!book::fits_amount(change) ||
      !can_take(store_, tables_, {account, 0}, static_cast<Amount>(change)))
    return Code::amount_overflow;
  set_.add(tables_.account(account), book::kAvailable, static_cast<Amount>(change), INT64_MIN,
           INT64_MAX);
  if (held_change != 0) set_.add(tables_.account(account), book::kHeld, held_change, 0, INT64_MAX);
  return {};
}

Result<void> Crossings::add_postings(const Payment& payment, const HoldEffect& hold,
                                     std::span<const book::HoldCell> legs) {
  const auto postings = book::postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i) {
    if (!book::is_first_of_account(payment, i)) continue;
    const uint32_t account = postings[i].account.index;
    Amount held_change = account == hold.account.index ? hold.held_change : 0;
    for (const book::HoldCell& leg : legs)
      if (leg.account() == account) held_change = -leg.held();
    if (auto added = add_funds(account, book::net_of(postings, account), held_change); !added)
      return added;
  }
  return {};
}

Result<std::vector<book::SumsCell>> Crossings::count_shares(const Payment& refund,
                                                            std::span<const RefundShare> shares,
                                                            bool is_target, Amount sign) const {
  CASBOOK_ASSERT(shares.empty() || shares.size() == refund.posting_count());
  std::vector<book::SumsCell> cells;
  for (size_t i = 0; i < shares.size(); ++i) {
    const RefundShare& share = shares[i];
    if (share.is_of_target != is_target || share.key == book::HoldKey{}) continue;
    auto cell = std::ranges::find(cells, share.key, &book::SumsCell::key);
    if (cell == cells.end()) {
      const auto read = book::read_sums(holds_.table(), share.key);
      if (!read) return read.error();
      if (sign < 0 && read->sums == book::Refunded{}) continue;  // The book has discarded them.
      cell = cells.insert(cell, *read);
    }
    book::Refunded change{};
    change[share.index] = sign * refund.postings()[i].amount;
    cell->sums = book::add_sums(cell->sums, change);
  }
  return cells;
}

Result<void> Crossings::add_sums_cells(const Result<std::vector<book::SumsCell>>& cells) {
  if (!cells) return cells.error();
  for (const book::SumsCell& cell : *cells)
    if (auto written = book::write_sums(holds_, set_, cell); !written) return written;
  return {};
}

}  // namespace casbook::sharding
