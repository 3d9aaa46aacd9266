// Fetches records that this host cannot read, whether they are missing or damaged. Each host gives
// what it can, and the next one continues from there (node/PROTOCOL.md, section 25).
// Everything here blocks.
#pragma once

#include "daemon/cluster/peer_repair.h"
#include "history/holdings.h"
#include "journal/directory_storage.h"

namespace casbook::daemon {

struct HistorySource {
  RepairPeer peer;
  std::optional<history::StoredRanges> stored_ranges{};  // none if the host is down
};

// Errors: any error of RepairPeer::fetch.
Result<history::StoredRanges> ask_for_stored_ranges(const RepairPeer& peer);

struct HistoryFetch {
  journal::DirectoryStorage& archive;
  const history::Lineage& lineage;
  const std::vector<HistorySource>& sources;
  const char* prefix;  // of unfinished files, and different for each thread
  uint64_t free_bytes_min = 0;
};

// Adds those records of `gap` to the archive that any source can give. What has arrived stays if
// the fetch fails. The error says why a record that a source holds is still missing.
Result<void> fill_gap(const HistoryFetch& fetch, history::Range gap);
// The damaged file stays until its replacement is complete, synced and read back.
Result<void> replace_archive_file(const HistoryFetch& fetch, history::ArchiveBounds bounds);

}  // namespace casbook::daemon
