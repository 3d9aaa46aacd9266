// Before a group is removed, its history is copied into the log of another group, its heir. There
// it is replicated, archived, indexed and backed up like any other record.
//
// Each item is one commit, with these notes:
//
//   the number of tags, the tags, the word {group << 32 | size}, and the encoded InheritedRecord
//
// The commit also writes the item's number into a cell of the table of holds, so no item is stored
// twice or out of order. A later edition starts the copy afresh. Readers use only the records from
// the start of the last edition on, and only once the table of slots names the heir.
//
// LINEARIZATION POINT of an item: the claim of its commit. An item adds no crash window.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

// An item's number is an LSN times this, plus its place among the items of that record.
constexpr uint64_t kItemsPerRecord = 512;

// Returns the group that has this one's history, which is the group itself unless it was removed.
// Returns 0 if none has it.
uint32_t find_keeper(const book::SlotTable& table, uint32_t group);

// Returns the records of this book that have the items of a removed group, among others.
std::optional<RecordRange> find_inherited_records(const api::Core& core, uint32_t group);
// Returns the item of an inherited record, without its number.
std::optional<ExportItem> read_inherited_item(const log::Record& record);

Result<Inherited> inherit(PinnedSession& session, const Inherit& request);

// Copies a drained group's history to its heir, or continues an interrupted copy.
class HistoryTransfer {
 public:
  HistoryTransfer(Link& link, uint64_t cluster, uint32_t group, uint32_t heir)
      : link_(link), cluster_(cluster), heir_(heir), batch_{group} {}

  // Copies one page, and returns whether that was the last. It can be called again after an error.
  Result<bool> advance(std::chrono::milliseconds timeout);
  uint64_t count_missing_records() const { return missing_records_; }

 private:
  Link& link_;
  const uint64_t cluster_;
  const uint32_t heir_;
  Inherit batch_;
  uint64_t next_lsn_ = 0;
  uint64_t missing_records_ = 0;
};

}  // namespace casbook::sharding
