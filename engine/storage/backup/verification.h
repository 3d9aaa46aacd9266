// Verifies a backup without restoring it.
#pragma once

#include "backup/restore_source.h"

namespace casbook::backup {

struct VerifiedBackup {
  Position last;
  int64_t written_ms = 0;
  std::vector<journal::CheckpointHeader> checkpoints;  // oldest first
  bool has_manifest = false;
  std::string config{};  // the path of the saved configuration, if there is one
};

// Reads every file, and compares it with the manifest. Without a manifest it checks each file by
// itself. Errors: damaged, after a warning for each bad file.
Result<VerifiedBackup> verify_backup(const RestoreSource& source);

}  // namespace casbook::backup
