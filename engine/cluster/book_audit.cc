#include "cluster/book_audit.h"

#include "base/quote.h"
#include "book/reading.h"

namespace casbook::cluster {

Result<BookReport> audit_book(const api::Core& core) {
  const auto own = book::audit(core.store, core.tables, core.accounts);
  if (!own) return own.error();
  BookReport report{.problems = own->problems};
  const book::SlotTable table(core.store);
  const uint32_t group = table.head().group;
  const std::vector<book::SlotState> states = table.states();
  commit::CellImage account;
  for (uint64_t index = 0; index < own->accounts; ++index) {
    commit::peek_cell(core.store, core.tables.account(index), 3, account);
    const uint64_t traits = account.value[book::kTraits];
    if (traits & book::kTransit) continue;
    const bool is_served = states[book::slot_in_traits(traits)].group == group;
    report.accounts += is_served;
    const bool has_money = account.value[book::kAvailable] != 0 || account.value[book::kHeld] != 0;
    if (!is_served && has_money && report.problems.size() < book::kProblemsMax)
      report.problems.push_back("account " + base::quoted(core.accounts.id_at(index).text()) +
                                " has money here, and its slot is another group's");
  }
  return report;
}

TransitReport read_transit(const api::Core& core, bool lists_crossings) {
  TransitReport report;
  std::vector<std::string> ledgers;
  for (uint32_t index = 0; index < core.accounts.ledgers_opened(); ++index) {
    const auto ledger = core.accounts.ledger_at(index);
    ledgers.push_back(ledger ? ledger->name : "");
    const auto id = AccountId::parse(std::string(book::kTransitPrefix) + ledgers.back());
    const auto account = id && ledger ? core.accounts.find(*id) : Code::account_missing;
    if (!account) continue;
    const auto word =
        commit::peek_word(core.store, core.tables.account(account->index), book::kAvailable);
    report.transit.push_back(
        {ledger->name, ledger->scale, static_cast<Amount>(word.value), word.version});
  }
  if (!lists_crossings) return report;
  const book::HoldTable table(core.store, core.tables);
  table.visit_all([&](const book::HoldCell& cell) {
    const uint64_t* const words = cell.image.value;
    if (cell.is_open() && cell.payee_group() != 0)
      report.open.push_back({cell.payee_group(), cell.image.word_version[book::kHoldInfo]});
    if (cell.state() == book::kDecisionState && words[book::kDecided] == 0 &&
        !table.is_free(cell, 0) && words[book::kDecidedLedger] < ledgers.size())
      report.credited.push_back({static_cast<uint32_t>(words[book::kHoldKey]),
                                 words[book::kHoldKey + 1], ledgers[words[book::kDecidedLedger]],
                                 static_cast<Amount>(words[book::kDecidedAmount])});
    return true;
  });
  return report;
}

}  // namespace casbook::cluster
