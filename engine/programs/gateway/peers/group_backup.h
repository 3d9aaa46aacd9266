// One group's part of `casbook groups backup`: the directory BACKUP_DIRECTORY/NAME/group-N on the
// leader's host. It is an ordinary backup, to which the file cut.json is added last. Blocking.
#pragma once

#include "gateway/protocol/config.h"
#include "protocol/messages.h"

namespace casbook::gateway {

// Errors of both: bad_argument without a backup directory, or for a bad name; file_exists.
Result<sharding::BackupState> take_checkpoint(const GatewayConfig& config, uint32_t group,
                                              const sharding::TakeCheckpoint& request);
Result<sharding::BackupState> copy_backup(const GatewayConfig& config, uint32_t group,
                                          const sharding::CopyBackup& request);

}  // namespace casbook::gateway
