#include "slots/group_settings.h"

#include "api/core.h"
#include "base/clock.h"
#include "base/error.h"
#include "log/growth.h"

namespace casbook::sharding {

namespace {

std::string describe_level(const GroupSettings& terms) {
  return terms.best_level == Level::memory ? "memory (no journal)" : "durable";
}

}  // namespace

GroupSettings read_group_settings(const api::Core& core) {
  return {.best_level = api::best_level(core), .is_replicated = core.store.is_replicated()};
}

std::map<std::string, uint32_t> read_scales(const api::Core& core) {
  std::map<std::string, uint32_t> scales;
  for (uint32_t index = 0; index < core.accounts.ledgers_opened(); ++index)
    if (const auto ledger = core.accounts.ledger_at(index)) scales[ledger->name] = ledger->scale;
  return scales;
}

std::vector<std::string> list_mismatches(uint32_t group, const GroupSettings& terms,
                                         uint32_t other_group, const GroupSettings& other) {
  std::vector<std::string> mismatches;
  const auto compare = [&](const std::string& what, const std::string& one,
                           const std::string& another) {
    if (one == another) return;
    mismatches.push_back(what + " is " + one + " in group " + std::to_string(group) + " but " +
                         another + " in group " + std::to_string(other_group));
  };
  compare("the best level", describe_level(terms), describe_level(other));
  for (const auto& [ledger, scale] : terms.scales)
    if (const auto found = other.scales.find(ledger); found != other.scales.end())
      compare("the scale of ledger " + ledger, std::to_string(scale),
              std::to_string(found->second));
  return mismatches;
}

Result<void> check_same_settings(uint32_t group, const GroupSettings& terms, uint32_t other_group,
                                 const GroupSettings& other) {
  std::string text;
  for (const std::string& mismatch : list_mismatches(group, terms, other_group, other))
    text += (text.empty() ? "" : ", and ") + mismatch;
  if (text.empty()) return {};
  return base::bad_argument("all groups must have the same settings, but " + text);
}

Result<bool> learn_ledgers(PinnedSession& session, const GroupSettings& other) {
  const api::Core& core = session.core();
  for (const auto& [name, scale] : other.scales) {
    if (core.accounts.find_ledger(name)) continue;
    const uint32_t doublings = core.mapping->count_doublings(arena::GrowingTable::ledgers);
    if (2 * core.accounts.ledgers_opened() >= core.tables.ledger_count()) {
      (void)log::refuse_for_room(session.writer(), arena::GrowingTable::ledgers, doublings, "");
      return false;
    }
    const auto opened =
        core.accounts.open_ledger(session.writer(), name, scale, base::wall_clock_ms());
    // A ledger that both groups have opened with different scales is reported by the audit.
    if (!opened && opened.error().code != Code::ledger_exists) return opened.error();
  }
  return true;
}

}  // namespace casbook::sharding
