// One group's part in the audit of a sharded deployment.
#include "protocol/audit.h"

#include "base/quote.h"
#include "book/accounts/reading.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::sharding {

namespace {

// A book that has never been admitted or joined after a restore acted under its first incarnation.
Position find_shared_position(const commit::Store& store) {
  const std::vector<Incarnation> all = log::Ancestry(store).list();
  auto admitted =
      std::ranges::find(all, book::SlotTable(store).admitted_incarnation(), &Incarnation::id);
  if (admitted == all.end()) admitted = all.begin();
  Position shared = log::last_position(store);
  for (const Incarnation& later : std::span(admitted + 1, all.end()))
    shared = std::min(shared, later.after);
  return shared;
}

void read_marks(const commit::Store& store, TransitReport& report) {
  const book::SlotTable table(store);
  for (uint32_t source = 1; source <= kGroupsMax; ++source) {
    const uint64_t settled = table.group_word(source, book::kSettled);
    if (settled == 0) continue;
    report.settled[source] = settled;
    report.heard[source] = settled - 1;
  }
  report.position = log::last_position(store).value;
  const Position shared = find_shared_position(store);
  report.shared_position = shared.value;
  if (log::Record record; log::fetch(store, shared.lsn(), record) == log::Fetch::got)
    report.shared_ms = record.time_ms;
}

CrossingLine describe_open(const api::Core& core, const book::HoldTable& table,
                           const book::HoldCell& cell) {
  const auto stored = read_order(core.store, core.tables, table, cell);
  const PaymentId id = stored ? stored->order.payment.id() : table.id_of(cell);
  return {.peer = cell.payee_group(),
          .attempt = cell.image.word_version[book::kHoldInfo],
          .id = base::quoted(id.value.text()),
          .payment = id.value,
          .hold = cell.id().value,
          .since_ms = cell.crossing_since_ms(),
          .content = stored ? stored->order.content : cell.image.value[book::kHoldContent],
          .hold_content = cell.image.value[book::kHoldContent]};
}

void note_decision(const book::HoldCell& cell, const std::vector<std::string>& ledgers,
                   TransitReport& report) {
  const uint64_t* const words = cell.image.value;
  const auto source = static_cast<uint32_t>(words[book::kHoldKey]);
  const uint64_t attempt = words[book::kHoldKey + 1];
  report.heard[source] = std::max(report.heard[source], attempt);
  const auto code = static_cast<Code>(words[kDecided] & UINT16_MAX);
  if (code == Code::slot_moved) report.redirected.push_back({source, attempt});
  if (code == Code{} && words[kDecidedLedger] < ledgers.size())
    report.credited.push_back({source, attempt, ledgers[words[kDecidedLedger]],
                               static_cast<Amount>(words[kDecidedAmount])});
}

}  // namespace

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
                                " has money in this group, but its slot belongs to another group");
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
  read_marks(core.store, report);
  if (!lists_crossings) return report;
  const book::HoldTable table(core.store, core.tables);
  table.visit_all([&](const book::HoldCell& cell) {
    if (cell.is_crossing()) report.open.push_back(describe_open(core, table, cell));
    if (cell.state() == book::kDecisionState && !table.is_free(cell, 0))
      note_decision(cell, ledgers, report);
    return true;
  });
  return report;
}

}  // namespace casbook::sharding
