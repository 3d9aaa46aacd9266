// A small file that says how far a journal has been. FORMAT.md has its layout.
//
// It is overwritten in place, because a service may have the right to write the file but not its
// directory. All fields are in one sector, which few disks tear at a loss of power.
// A witness records only what was synced before. One that lags can miss a loss, but it never
// reports a false one.
#pragma once

#include "journal/format.h"

namespace casbook::journal {

struct Witnessed {
  bool has_served = false;  // A journal has existed. The other fields may still be unknown, or 0.
  uint64_t journal_id = 0;
  uint64_t reserved_term = 0;
  Position durable{};            // of a single host
  uint64_t storage_id = 0;       // of a node
  uint64_t committed_index = 0;  // of a node, and synced on its disk
  uint64_t cut_term = 0;         // the reserved term when an operator cut the journal
  // In the host's witness, the directory in which a book may begin. In a journal's copy, the host's
  // witness. A path that is too long is omitted.
  std::string path{};

  bool operator==(const Witnessed&) const = default;
};

// A missing, empty or torn file has witnessed nothing. Another format says only `has_served`.
// Errors: those of the storage.
Result<Witnessed> read_witness(const Storage& storage, const std::string& name);
// Creates the file if it is missing, and syncs it. Errors: those of the storage.
Result<void> write_witness(Storage& storage, const std::string& name, const Witnessed& witnessed);

}  // namespace casbook::journal
