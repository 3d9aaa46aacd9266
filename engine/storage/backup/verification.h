// Verifies a backup without restoring it.
#pragma once

#include "backup/manifest.h"

namespace casbook::backup {

struct VerifiedBackup {
  Position last;
  int64_t written_ms = 0;
  std::vector<journal::CheckpointHeader> checkpoints;  // oldest first
  bool has_manifest = false;
};

// Reads every file, and compares it with the manifest. Without a manifest it checks each file by
// itself. Errors: damaged, after a warning for each bad file; any error of open_restore_source().
Result<VerifiedBackup> verify_backup(const std::string& directory, const Warn& warn);

}  // namespace casbook::backup
