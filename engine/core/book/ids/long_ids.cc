#include "book/ids/long_ids.h"

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/accounts/hold_table.h"

namespace casbook::book {

// Returns the least value of kHasLongIds or of are_members_current that allows the feature.
static uint64_t level_of(LaterFeature what) { return what.format - arena::kFormatVersionPrevious; }

bool is_feature_enabled(const commit::Store& store, const Tables& tables, LaterFeature what) {
  return commit::peek_word(store, tables.hold(0), kHasLongIds).value >= level_of(what);
}

Result<void> check_feature(const commit::Store& store, const Tables& tables, LaterFeature what) {
  if (!store.has_payment_extensions() || store.format() < what.format)
    return needs_upgrade(what.name, what.format);
  if (!store.is_replicated() ||
      store.replication().are_members_current.load_relaxed() >= level_of(what) ||
      is_feature_enabled(store, tables, what))
    return {};
  return base::error_of(Code::format_older,
                        std::string("the first use of ") + what.name +
                            " needs every host of the cluster to be running this release: "
                            "upgrade or start the other hosts");
}

Result<void> enable_feature(log::LogWriter& writer, const Tables& tables, LaterFeature what) {
  const commit::Store& store = writer.store();
  // Progress: a conflict means that another commit changed the cell.
  for (;;) {
    // [gate] A follower must name the leader, whatever it knows about the other hosts.
    if (!(store.control().gate.load_acquire() & 1)) return store.closed_code();
    if (auto checked = check_feature(store, tables, what); !checked) return checked;
    const auto head = commit::read_cell<kHasLongIds + 1>(store, writer.executor(), tables.hold(0));
    if (head.value[kHasLongIds] >= level_of(what)) return {};
    commit::WriteSet set;
    set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
    set.set(tables.hold(0), kHasLongIds, head.version, level_of(what), head.value[kHasLongIds]);
    const commit::Outcome outcome = writer.commit(set).outcome;
    if (outcome == commit::Outcome::committed) return {};
    if (outcome != commit::Outcome::conflict) return failure_of(store, outcome);
  }
}

}  // namespace casbook::book
