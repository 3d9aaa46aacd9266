// Records of the log as they are printed.
#pragma once

#include <casbook/log.h>

#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {

Json record_json(const LogRecord& record, service::Names& names);
// Returns one line for people, with its line break.
std::string record_text(const LogRecord& record, service::Names& names);

}  // namespace casbook::cli
