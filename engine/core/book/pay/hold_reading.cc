#include "book/pay/hold_reading.h"

#include <map>

#include "base/quote.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "book/pay/holds.h"

namespace casbook::book {

namespace {

const char* inspect_hold(const commit::Store& store, const Tables& tables, uint32_t index) {
  const HoldTable table(store, tables);
  const HoldCell cell = table.read(index);
  if (cell.state() >= kHoldStatesEnd) return "has an invalid state";
  if (cell.state() == kSpentState) return nullptr;
  const PayerSlot slot = cell.is_hold() ? table.slot_of_hold(cell) : std::nullopt;
  if (table.find(HoldKey::of(cell), table.in_slot(slot)).index != index)
    return "cannot be found by its ID";
  if (!cell.is_open()) return nullptr;
  if (cell.account() >= tables.account_count()) return "refers to a nonexistent account";
  const auto links_of = [&](uint32_t neighbour) {
    return neighbour == 0 ? commit::peek_word(store, tables.profile(cell.account()), kHolds).value
                          : table.read(neighbour).image.value[kHoldLinks];
  };
  const bool is_linked =
      (links_of(cell.older()) & UINT32_MAX) == index && links_of(cell.newer()) >> 32 == index;
  const bool has_changed = table.read(index).image.version != cell.image.version;
  return is_linked || has_changed ? nullptr : "is missing from its account's list of holds";
}

// Describes holds for a reader. A hold is shown as due only when no restart can make it valid
// again.
class ShownHolds {
 public:
  ShownHolds(const commit::Store& store, const Tables& tables) : table_(store, tables) {
    const Age age(store, tables);
    age_ms_ = age.peek_ms();
    durable_age_ms_ = age.durable_ms();
  }

  HoldInfo describe(const HoldCell& cell) const {
    HoldInfo info = table_.describe(cell, age_ms_);
    if (cell.is_due(age_ms_) && !cell.is_due(durable_age_ms_))
      info.remaining = std::chrono::milliseconds(1);
    return info;
  }

 private:
  const HoldTable table_;
  int64_t age_ms_ = 0, durable_age_ms_ = 0;
};

}  // namespace

Result<HoldInfo> read_hold(const commit::Store& store, const Tables& tables, const PaymentId& id,
                           PayerSlot slot) {
  const HoldTable table(store, tables);
  const auto found = table.recall_hold(id, slot);
  if (!found) return found.error();
  const HoldCell& cell = *found;
  if (cell.index == 0) return hold_missing(id);
  // The copy of a hold whose slot is still arriving may be stale.
  if (auto served = read_balance(store, tables, {cell.account(), 0});
      !served && served.error().code == Code::slot_moved)
    return served.error();
  HoldInfo info = ShownHolds(store, tables).describe(cell);
  if (id.value.has_digest()) info.id = id;
  return info;
}

Result<std::vector<HoldInfo>> read_holds(const commit::Store& store, const Tables& tables,
                                         std::optional<Account> account) {
  const HoldTable table(store, tables);
  const ShownHolds shown(store, tables);
  std::vector<HoldInfo> holds;
  const auto add = [&](const HoldCell& cell) {
    if (cell.is_open()) holds.push_back(shown.describe(cell));
    return true;
  };
  if (account) {
    if (auto open = read_balance(store, tables, *account); !open) return open.error();
    if (!table.visit_open(account->index, add)) return Code::damaged;
    return holds;
  }
  table.visit_all(add);
  std::stable_sort(holds.begin(), holds.end(),
                   [](const HoldInfo& a, const HoldInfo& b) { return a.placed < b.placed; });
  return holds;
}

HoldCounts count_holds(const commit::Store& store, const Tables& tables) {
  const HoldTable table(store, tables);
  HoldCounts counts;
  table.visit_all([&](const HoldCell& cell) {
    counts.open += cell.is_open(), counts.used += !table.is_free(cell);
    if (!cell.is_crossing()) return true;
    ++counts.crossings;
    counts.oldest_crossing_ms = std::min(counts.oldest_crossing_ms, cell.crossing_since_ms());
    return true;
  });
  return counts;
}

HoldFill estimate_hold_fill(const commit::Store& store, const Tables& tables, uint32_t cells_max) {
  const HoldTable table(store, tables);
  if (table.count() <= 1) return {};
  const uint64_t cells = table.count() - 1;
  const uint64_t sampled = std::min<uint64_t>(cells, cells_max);
  HoldFill found;
  // The sample is spread out, because the older parts of a table that has doubled are fuller.
  for (uint64_t i = 0; i < sampled; ++i) {
    const HoldCell cell = table.read(static_cast<uint32_t>(1 + i * cells / sampled));
    if (table.is_free(cell)) continue;
    ++found.used;
    found.spillable += cell.is_spillable();
  }
  return {found.used * cells / sampled, found.spillable * cells / sampled};
}

Result<void> audit_holds(const commit::Store& store, const Tables& tables, const Accounts& accounts,
                         const BookSnapshot& book, AuditReport& report) {
  std::map<uint32_t, WideAmount> unexplained;
  for (const AccountBalance& line : book.accounts)
    if (line.held != 0) unexplained[line.account.index] = line.held;
  bool is_used = false;
  HoldTable(store, tables).visit_all([&](const HoldCell&) { return !(is_used = true); });
  if (is_used && book.position.value != 0) {
    constexpr uint32_t kWords = kHoldCaptured + 1;
    const log::UnitRange range{tables.hold(0), tables.hold_cells(), commit::units_of(kHoldWords)};
    const auto taken = log::take_snapshot_at(store, range, kWords, book.position);
    if (!taken) return taken.error();
    HoldCell cell{};
    for (uint64_t i = 1; i < range.count; ++i) {
      std::copy_n(&taken->values[i * kWords], kWords, cell.image.value);
      if (!cell.is_open()) continue;
      unexplained[cell.account()] -= cell.held();
      if (!cell.has_sound_amounts() && report.problems.size() < kProblemsMax)
        report.problems.push_back("hold cell " + std::to_string(i) +
                                  " is open, but nothing of its amount is left to capture");
      ++report.holds;
    }
  }
  for (const auto& [account, amount] : unexplained)
    if (amount != 0 && report.problems.size() < kProblemsMax)
      report.problems.push_back("account " + base::quoted(accounts.id_at(account).text()) +
                                " has a held amount that differs from the sum of its open holds");
  return {};
}

void check_holds(const commit::Store& store, const Tables& tables, base::Findings& findings) {
  HoldTable(store, tables).visit_all([&](const HoldCell& cell) {
    findings.check([&] {
      const char* const wrong = inspect_hold(store, tables, cell.index);
      return wrong ? "hold cell " + std::to_string(cell.index) + " " + wrong : std::string();
    });
    return !findings.is_full();
  });
}

}  // namespace casbook::book
