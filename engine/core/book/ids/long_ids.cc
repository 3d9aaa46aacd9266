#include "book/ids/long_ids.h"

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/accounts/hold_table.h"

namespace casbook::book {

Result<void> check_long_ids(const commit::Store& store, const Tables& tables, const char* what) {
  if (!store.has_payment_extensions()) return needs_upgrade(what, arena::kFormatVersion);
  if (!store.is_replicated() || store.replication().are_members_current.load_relaxed() != 0 ||
      commit::peek_word(store, tables.hold(0), kHasLongIds).value != 0)
    return {};
  return base::error_of(Code::format_older,
                        std::string("the first use of ") + what +
                            " needs every host of the cluster to be running this release: "
                            "upgrade or start the other hosts");
}

Result<void> admit_long_ids(log::LogWriter& writer, const Tables& tables, const char* what) {
  const commit::Store& store = writer.store();
  // Progress: a conflict means that another commit changed the cell.
  for (;;) {
    // [gate] A follower must name the leader, whatever it knows about the other hosts.
    if (!(store.control().gate.load_acquire() & 1)) return store.closed_code();
    if (auto checked = check_long_ids(store, tables, what); !checked) return checked;
    const auto head = commit::read_cell<kHasLongIds + 1>(store, writer.executor(), tables.hold(0));
    if (head.value[kHasLongIds] != 0) return {};
    commit::WriteSet set;
    set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
    set.set(tables.hold(0), kHasLongIds, head.version, 1, 0);
    const commit::Outcome outcome = writer.commit(set).outcome;
    if (outcome == commit::Outcome::committed) return {};
    if (outcome != commit::Outcome::conflict) return failure_of(store, outcome);
  }
}

}  // namespace casbook::book
