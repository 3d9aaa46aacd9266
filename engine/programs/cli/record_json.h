// Records of the log as they are printed.
#pragma once

#include <casbook/log.h>

#include "cli/names.h"
#include "shared/output.h"

namespace casbook::cli {

Json record_json(const LogRecord& record, Names& names);
// Returns one line for people, with its line break.
std::string record_text(const LogRecord& record, Names& names);

}  // namespace casbook::cli
