#include "maintenance/upkeep/kept_limits.h"

#include <algorithm>

#include "api/plan.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// The values are rounded as the creation of a book rounds them.
struct ComparedLimit {
  std::string name;  // of the key in [arena], and of the option of casbook resize
  uint64_t wanted;
  uint64_t usual;
  uint64_t kept;
  bool grows = false;
};

std::vector<ComparedLimit> compare_limits(const Config& config, const arena::Mapping& book) {
  using arena::GrowingTable;
  const arena::Geometry& kept = book.geometry();
  const auto configured = api::plan_arena(config.book, config.create);
  const auto by_default = api::plan_arena(config.book, {});
  if (!configured || !by_default) return {};
  const arena::Geometry& wanted = configured->geometry;
  const arena::Geometry& usual = by_default->geometry;
  std::vector<ComparedLimit> limits{
      {"accounts", wanted.accounts, usual.accounts, book.capacity(GrowingTable::accounts), true},
      {"ledgers", wanted.ledgers, usual.ledgers, book.capacity(GrowingTable::ledgers), true},
      {"leases", wanted.leases, usual.leases, book.capacity(GrowingTable::leases), true},
      {"payments", wanted.payments, usual.payments, kept.payments},
      {"sessions", wanted.sessions, usual.sessions, kept.sessions},
      {"records", wanted.records, usual.records, kept.records}};
  if (config.create.holds != 0 && wanted.hold_thousands != kept.hold_thousands)
    limits.push_back({"holds", config.create.holds, 0, book.capacity(GrowingTable::holds), true});
  return limits;
}

}  // namespace

std::vector<KeptLimit> list_kept_limits(const Config& config, const arena::Mapping& book) {
  std::vector<KeptLimit> kept;
  for (const ComparedLimit& limit : compare_limits(config, book)) {
    const bool is_configured =
        limit.wanted != limit.usual || std::ranges::count(config.arena_keys, limit.name) != 0;
    const bool is_met = limit.grows ? limit.wanted <= limit.kept : limit.wanted == limit.kept;
    if (!is_configured || is_met) continue;
    const std::string wanted = std::to_string(limit.wanted);
    kept.push_back({.key = "arena." + limit.name,
                    .configured = wanted,
                    .kept = std::to_string(limit.kept),
                    .hint = "Correct the key, or run casbook resize " + config.book + " --" +
                            limit.name + " " + wanted});
  }
  return kept;
}

void tell_kept_limits(const Config& config, const arena::Mapping& book) {
  for (const KeptLimit& limit : list_kept_limits(config, book))
    log_event(Severity::warn, "limit_kept",
              {{"key", limit.key},
               {"configured", limit.configured},
               {"kept", limit.kept},
               {"hint", limit.hint}});
}

}  // namespace casbook::daemon
