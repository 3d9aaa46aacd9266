// Decides how a journal is repaired whose damage keeps its node from running (node/PROTOCOL.md,
// section 24). It has no sockets and no clock, so the daemon and the simulator both use it.
#pragma once

#include <optional>

#include "daemon/cluster/peer_repair.h"
#include "journal/entry_mending.h"
#include "journal/state_file.h"

namespace casbook::daemon {

// The node must stay closed until the repair is done. The storage must outlive the repair.
class JournalRepair {
 public:
  // Returns nothing if the journal shows no damage that other hosts could repair.
  static Result<std::optional<JournalRepair>> begin(journal::Storage& storage,
                                                    const journal::JournalState& state,
                                                    const arena::CreateRequest& book);

  // Repairs one entry, cuts a torn tail or installs a copy, and then looks for more damage. Returns
  // the other hosts' answers if none of them could help. An error ends the repair.
  // Precondition: !is_done().
  Result<std::optional<Error>> run_round(const RepairPeers& peers);

  bool is_done() const { return !damage_; }
  // Precondition: !is_done().
  const Error& damage() const;
  bool is_at_torn_tail() const { return damage_ && damage_->may_be_torn; }
  bool has_cut_tail() const { return has_cut_tail_; }
  // Returns the shape that a copy must have.
  const journal::BookShape& shape() const { return shape_; }

 private:
  JournalRepair(journal::Storage& storage, uint64_t journal_id, arena::CreateRequest book);
  Result<void> find_obstacle();
  Result<void> repair_in_place(const RepairPeers& peers);
  Result<void> repair_or_replace(const RepairPeers& peers);
  Result<void> settle_torn_tail(const RepairPeers& peers);

  journal::Storage* storage_;
  uint64_t journal_id_;
  arena::CreateRequest book_;
  journal::BookShape shape_{};
  journal::OwnLog own_;
  std::optional<journal::JournalDamage> damage_;
  uint64_t repaired_index_ = 0;
  bool has_cut_tail_ = false;
};

}  // namespace casbook::daemon
