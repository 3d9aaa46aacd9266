// Writes the files of a cluster: a new one, one that grows from a single host, or one whose three
// hosts are all on this machine.
#pragma once

#include "cli/init/init_files.h"
#include "cli/menu.h"
#include "shared/output.h"

namespace casbook::cli {

// Writes a directory for each host, or nothing, and returns the command's answer.
// Errors: bad_argument, file_exists, any disk error.
Result<Json> write_cluster_files(const InitArguments& arguments, const Common& common);

}  // namespace casbook::cli
