// Judges whether a directory would keep a backup when the journal or its host is lost.
#pragma once

#include "backup/book_backup.h"

namespace casbook::daemon {

// Refuses, with bad_argument, a target that is in memory, inside the journal, or below a mount
// point whose disk is not mounted. Warns of a mount that may not sync. The target need not exist.
Result<backup::TargetDurability> judge_backup_place(const std::string& target,
                                                    const std::string& journal_directory,
                                                    const backup::Warn& warn);

}  // namespace casbook::daemon
